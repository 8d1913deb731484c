/** Each kind of deployment as real processes, with a console and a page in front of it. */
import type { TestContext } from "node:test";
import type { Browser, Page } from "playwright-core";
import type { Api } from "../../src/console/picture.ts";
import { joinCluster, type Kind, startNode } from "../cluster/nodes.ts";
import { startTrio, writerFirst } from "../quorum/members.ts";
import { type Server, startZeroHop } from "../support/servers.ts";
import { openPage, startConsole } from "./stage.ts";

/** `home` takes the writes of all keys that begin with `{b}`, which lie in slot 3300. */
export type Deployment = { readonly home: Server; readonly all: readonly Server[] };

/** No node gives another up while a test runs. */
const PATIENT_MS = 600_000;

function killedAfter(t: TestContext, all: Server[]): Deployment {
  t.after(() => Promise.all(all.map((server) => server.end("SIGKILL"))));
  return { home: all[0]!, all };
}

export async function startPair(t: TestContext, kind: Kind = "ours"): Promise<Deployment> {
  const options = { "cluster-node-timeout": PATIENT_MS, ...(kind === "ours" && { threads: 1 }) };
  const pair = killedAfter(t, [await startNode(kind, options), await startNode(kind, options)]);
  await joinCluster(pair.all, ["0 8191", "8192 16383"]);
  return pair;
}

export const DEPLOYMENTS: Record<string, (t: TestContext) => Promise<Deployment>> = {
  "a server": async (t) => killedAfter(t, [await startZeroHop({ threads: 1 })]),
  "a cluster": startPair,
  "shard owners": async (t) =>
    killedAfter(t, [await startZeroHop({ threads: 1, "shard-owners": 2 })]),
  async "a quorum with scopes"(t) {
    const options = { threads: 1, scopes: "{b}=a, other:=b", "quorum-down-after-ms": 10_000 };
    const members = await startTrio(t, options);
    for (const key of ["probe", "other:probe", "{b}probe"]) await writerFirst(members, key);
    return { home: members[0].server, all: members.map(({ server }) => server) };
  },
};

export type Visit = {
  readonly page: Page;
  open(key: string): Promise<unknown>;
  view(after?: number): Promise<Api["view"][1]>;
};

export async function visit(t: TestContext, browser: Browser, port: number): Promise<Visit> {
  const { stop, url } = await startConsole(port, "--allow-writes");
  const page = await openPage(t, browser, url, { viewport: { width: 1280, height: 800 } });
  t.after(stop);
  const view = async (after = 0): Promise<Api["view"][1]> => {
    const request = { method: "POST", headers: { "X-ZeroHop-Login": ":" } };
    const response = await fetch(`${url}view`, { ...request, body: JSON.stringify({ after }) });
    // On a busy machine, a round can fail.
    return response.ok ? (response.json() as Promise<Api["view"][1]>) : view();
  };
  const open = (key: string) => page.goto(`${url}#tab=Keys&key=${encodeURIComponent(btoa(key))}`);
  return { open, page, view };
}

/** SCREENSHOTS names a folder for pictures. */
export async function look(page: Page, name: string): Promise<void> {
  const folder = process.env["SCREENSHOTS"];
  if (folder) await page.screenshot({ path: `${folder}/${name.replaceAll(" ", "-")}.png` });
}

/** The explanation of the slot map's cell that holds this slot. */
export async function pointAt(page: Page, slot: number): Promise<string> {
  const canvas = page.locator("canvas");
  const rows = Number(await canvas.getAttribute("height")) / 5;
  const pitch = (await canvas.boundingBox())!.height / rows;
  const cell = Math.floor(slot / 4);
  const position = { x: (Math.floor(cell / rows) + 0.5) * pitch, y: ((cell % rows) + 0.5) * pitch };
  await page.mouse.move(0, 0);
  await canvas.hover({ position, force: true });
  return (await canvas.getAttribute("title")) ?? "";
}
