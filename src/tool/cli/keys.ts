/** Walks over all keys: `--scan` prints them, `--bigkeys` finds the largest of each type. */
import { errorOf } from "../../client/connection.ts";
import type { ServerReply } from "../../client/reply-reader.ts";
import { itemsOf, numberOf, stringOf } from "../../client/reply-values.ts";
import type { Endpoint } from "../../env/network.ts";
import { table } from "../wording.ts";
import type { Caller } from "./caller.ts";
import { textOf } from "./format.ts";
import type { CliOptions } from "./options.ts";

/** What tells the size of a type, and in what. */
const SIZES: ReadonlyMap<string, readonly [command: string, unit: string]> = new Map([
  ["string", ["STRLEN", "bytes"]],
  ["list", ["LLEN", "items"]],
  ["set", ["SCARD", "members"]],
  ["hash", ["HLEN", "fields"]],
  ["zset", ["ZCARD", "members"]],
  ["stream", ["XLEN", "entries"]],
  ["array", ["ARCOUNT", "entries"]],
]);

/** The primaries of a cluster; none for any other server. */
async function primariesOf(caller: Caller): Promise<Endpoint[]> {
  const endpoints = itemsOf(await caller.call(["CLUSTER", "SLOTS"])).map((range) => {
    const [host, port] = itemsOf(itemsOf(range)[2]);
    return { host: stringOf(host) || caller.endpoint.host, port: numberOf(port) };
  });
  return [
    ...new Map(
      endpoints.map((endpoint) => [`${endpoint.host} ${endpoint.port}`, endpoint]),
    ).values(),
  ];
}

/** Pages of keys as SCAN gives them; a key may come twice. Throws the server's error. */
export async function* scan(caller: Caller, options: CliOptions): AsyncGenerator<ServerReply[]> {
  const endpoints = options.isCluster ? await primariesOf(caller) : [];
  for (const endpoint of endpoints.length > 0 ? endpoints : [caller.endpoint]) {
    caller.moveTo(endpoint);
    yield* scanNode(caller, options);
  }
}

async function* scanNode(caller: Caller, options: CliOptions): AsyncGenerator<ServerReply[]> {
  const words: string[] = [];
  if (options.pattern !== "") words.push("MATCH", options.pattern);
  if (options.count > 0) words.push("COUNT", String(options.count));
  const { endpoint } = caller;
  let cursor = "0";
  do {
    // A redirect between two pages leads elsewhere.
    caller.moveTo(endpoint);
    const reply = await caller.call(["SCAN", cursor, ...words]);
    const error = errorOf(reply);
    if (error !== null) throw new Error(error);
    const [next, page] = "items" in reply ? reply.items : [];
    if (next === undefined || page === undefined || !("items" in page)) return;
    cursor = textOf(next);
    yield page.items;
  } while (cursor !== "0");
}

type Largest = { keys: number; total: number; size: number; name: string };

/** A table with a line for each type that there is. */
export async function bigKeys(
  caller: Caller,
  options: CliOptions,
  quote: (text: string) => string,
): Promise<string> {
  const found = new Map<string, Largest>();
  for await (const page of scan(caller, options)) {
    const names = page.map((key) => ("bytes" in key ? key.bytes : Buffer.alloc(0)));
    const types = await Promise.all(names.map((name) => caller.call(["TYPE", name])));
    const sizes = await Promise.all(
      names.map(async (name, i) => {
        const size = SIZES.get(textOf(types[i]!));
        return size === undefined ? 0 : Number(textOf(await caller.call([size[0], name]))) || 0;
      }),
    );
    for (const [i, size] of sizes.entries()) {
      const type = textOf(types[i]!);
      // Gone since the page was made.
      if (type === "none") continue;
      const largest = found.get(type) ?? { keys: 0, total: 0, size: -1, name: "" };
      largest.keys++;
      largest.total += size;
      if (size > largest.size) {
        largest.size = size;
        largest.name = names[i]!.toString("latin1");
      }
      found.set(type, largest);
    }
  }
  return summary(found, quote);
}

function summary(found: ReadonlyMap<string, Largest>, quote: (text: string) => string): string {
  const lines = [["type", "keys", "average", "largest", ""]];
  for (const [type, { keys, total, size, name }] of found) {
    const unit = SIZES.get(type)?.[1] ?? "";
    lines.push([type, String(keys), (total / keys).toFixed(1), `${size} ${unit}`, quote(name)]);
  }
  return table("lllll", lines)
    .map((line) => `${line.trimStart()}\n`)
    .join("");
}
