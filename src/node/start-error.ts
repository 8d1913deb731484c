/** The node must not start. The message is one line for the user. */
export class StartError extends Error {}
