/** The codes with which `ensureServer` rejects. `npm run docs` prints this in the reference. */

export const FOLDER_ERROR_CODES: readonly (readonly [string, string])[] = [
  [
    "`OPTION`",
    "An option is wrong or refused, or names another address or data file than the running server has. Correct it, or end the other callers.",
  ],
  [
    "`DATA`",
    "The folder cannot be created or locked, as on a read-only disk. Choose another `dir`.",
  ],
  [
    "`SERVER`",
    "The server [cannot start](../troubleshooting.md#it-does-not-start). A file is damaged, the disk is full, a store or plain server has the folder, or another program has taken its callers' port.",
  ],
  ["`SERVER`", "The server runs in another container. Share that container's network."],
  ["`SERVER`", "The server's process is stopped. The message has its ID, so resume or kill it."],
  [
    "`SERVER`",
    "A bundler has left the server's files behind. Mark `zerohop` as external, and install it beside the bundle.",
  ],
  [
    "`SERVER`",
    "The application is a single executable, which can join a server but not start one. Start it with `zerohop run --dir`.",
  ],
];
