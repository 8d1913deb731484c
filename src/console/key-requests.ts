/** The requests of the page that concern keys, in any database. */
import { isUp, type Member, type View } from "../client/cluster-view.ts";
import type { Peers, Request } from "../client/peers.ts";
import { numberOf } from "../client/reply-values.ts";
import { checkWrite, memberNamed, type Rights } from "./actions.ts";
import { documentPage, stepsOf } from "./document-browser.ts";
import { searchPage } from "./index-browser.ts";
import { valuePage, wholeRow } from "./key-browser.ts";
import { add, changeKey, changeOf, newPartOf, rename } from "./key-editor.ts";
import {
  checkAllAnswer,
  countKeys,
  databaseSizes,
  keyPage,
  keySources,
  ownerOf,
  prefixList,
  type Walk,
} from "./key-list.ts";
import { Denial, type Key, type Picture, STATUS } from "./picture.ts";
import { bytesShown, shownLine } from "./shown-text.ts";
import { testItem } from "./sketch-browser.ts";
import { pendingPage, streamGroups } from "./stream-browser.ts";

export type KeyRequest = {
  readonly peers: Peers;
  readonly view: View;
  readonly picture: Picture;
  readonly rights: Rights;
  readonly body: Readonly<Record<string, unknown>>;
  /** A field of the body; empty if it is absent. */
  text(field: string): string;
};

/**
 * The connections must begin with `select`. An error in a greeting goes unseen, so it is sent
 * again.
 */
export async function checkSelect(peers: Peers, view: View, select: Request): Promise<void> {
  for (const { address } of view.members.filter(isUp)) await peers.call(address, ...select);
}

/** Null for database 0. */
export function selectOf(database: unknown = 0): Request | null {
  if (Number.isSafeInteger(database)) return database === 0 ? null : ["SELECT", database as number];
  throw new Denial(STATUS.bad, "The request is malformed.");
}

/** The node that listed the key may have lost its role or the slot since. */
function nodeOf({ picture, text, view }: KeyRequest): Member {
  const key = Buffer.from(text("id"), "base64");
  return ownerOf(view, picture.scopes, key) ?? memberNamed(view, text("node"));
}

function placeOf(request: KeyRequest): [peers: Peers, address: string, key: Buffer] {
  return [request.peers, nodeOf(request).address, Buffer.from(request.text("id"), "base64")];
}

function writerOf(view: View, { scopes }: Picture, key: Buffer): Member {
  const node = ownerOf(view, scopes, key);
  if (node === undefined) throw new Denial(STATUS.failed, "No primary answers.");
  return node;
}

/** Makes the key of this name, by `write` on the node that it belongs to. */
async function makeKey(
  { body, picture, text, view }: KeyRequest,
  write: (address: string, key: Buffer) => Promise<void>,
): Promise<Key> {
  const key = bytesShown(text("name"));
  const node = writerOf(view, picture, key);
  await write(node.address, key);
  const database = body["database"] as number;
  return { id: key.toString("base64"), name: shownLine(key), node: node.id, database };
}

function walkOf({ picture, text, view }: KeyRequest): Walk {
  const nodes = keySources(view, picture.scopes);
  return { nodes, pattern: text("pattern") || "*", type: text("type"), cursor: text("cursor") };
}

const ANSWERS: Readonly<Record<string, (request: KeyRequest) => Promise<unknown>>> = {
  databases: ({ peers, picture, view }) => databaseSizes(peers, view, picture.isCluster),
  keys: (request) => keyPage(request.peers, walkOf(request)),
  expiries: ({ body, peers, picture, view }) =>
    Promise.all(
      [body["ids"]].flat().map(async (id) => {
        const key = Buffer.from(String(id), "base64");
        return numberOf(await peers.call(writerOf(view, picture, key).address, "PTTL", key));
      }),
    ),
  prefixes: ({ peers, picture, view }) => prefixList(peers, keySources(view, picture.scopes)),
  count(request) {
    checkAllAnswer(request.view, request.picture);
    return countKeys(request.peers, walkOf(request), false);
  },
  delete(request) {
    checkWrite(request.rights, request.text("confirmed"));
    checkAllAnswer(request.view, request.picture);
    return countKeys(request.peers, walkOf(request), true);
  },
  async value(request) {
    const { body, picture, text } = request;
    const options = { cursor: text("cursor"), order: text("order"), sought: text("sought") };
    const indexes = body["database"] ? [] : picture.indexes;
    return {
      ...(await valuePage(...placeOf(request), options, indexes)),
      node: nodeOf(request).id,
    };
  },
  row: (request) => wholeRow(...placeOf(request), request.text("reference")),
  document: (request) =>
    documentPage(
      ...placeOf(request),
      stepsOf(request.body["steps"]),
      request.text("cursor"),
      request.rights.mayWrite,
    ),
  test: (request) => testItem(...placeOf(request), bytesShown(request.text("item"))),
  groups: (request) => streamGroups(...placeOf(request)),
  pending: (request) =>
    pendingPage(
      ...placeOf(request),
      Buffer.from(request.text("group"), "base64"),
      request.text("cursor"),
    ),
  search({ peers, picture, text, view }) {
    const fields = picture.indexes.find(({ id }) => id === text("id"))?.fields ?? [];
    const index = { name: Buffer.from(text("id"), "base64"), fields };
    return searchPage(
      peers,
      view,
      memberNamed(view, text("node")),
      index,
      text("query"),
      text("cursor"),
    );
  },
  change(request) {
    checkWrite(request.rights, null);
    const change = changeOf(request.body);
    const [peers, ...place] = placeOf(request);
    return change.kind === "rename"
      ? makeKey(request, (...to) => rename(peers, place, to))
      : changeKey(peers, ...place, change);
  },
  create(request) {
    const { peers, rights, text } = request;
    checkWrite(rights, null);
    return makeKey(request, (address, key) => add(peers, address, key, newPartOf(text), true));
  },
};

export function answerAboutKeys(name: string, request: KeyRequest): Promise<unknown> {
  if (!Object.hasOwn(ANSWERS, name)) throw new Denial(STATUS.missing, "not found");
  return ANSWERS[name]!(request);
}
