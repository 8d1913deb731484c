/** Publishes numbers on every server, and checks that no subscriber hears one twice or late. */
import assert from "node:assert/strict";
import type { Console, SimServer } from "./server.ts";
import type { Stage } from "./stage.ts";

const PAUSE_MS = 250;

type Lines = { readonly start: number; readonly subscriber: Console; publisher: Console };

/** Returns the function that stops publishing, and checks what was heard. */
export function publishEverywhere(stage: Stage, servers: readonly SimServer[]): () => void {
  const lines = new Map<SimServer, Lines>();
  const subscribers: [SimServer, Console][] = [];
  let count = 0;
  let isOver = false;
  const linesOf = (server: SimServer): Lines => {
    const known = lines.get(server);
    if (known?.start === server.starts) return known;
    const opened = { start: server.starts, subscriber: server.open(0), publisher: server.open(0) };
    opened.subscriber.send([["SUBSCRIBE", "news"]]);
    subscribers.push([server, opened.subscriber]);
    lines.set(server, opened);
    return opened;
  };
  const publish = (): void => {
    if (isOver) return;
    for (const server of servers.filter(({ phase }) => phase === "running")) {
      const own = linesOf(server);
      if (own.publisher.isEnded || own.publisher.isDestroyed) own.publisher = server.open(0);
      own.publisher.send([["PUBLISH", "news", `${server.name} ${server.starts} ${++count}`]]);
    }
    stage.time.after(PAUSE_MS, publish);
  };
  publish();
  return () => {
    isOver = true;
    for (const [{ name }, { values }] of subscribers) {
      const lastHeard = new Map<string, number>();
      for (const [kind, , message] of values as string[][]) {
        if (kind !== "message") continue;
        const [, source, number] = /^(.*) (\d+)$/.exec(message!)!;
        const last = lastHeard.get(source!) ?? 0;
        assert(Number(number) > last, `${name} hears "${message}" after number ${last}`);
        lastHeard.set(source!, Number(number));
        if (!message!.startsWith(`${name} `)) stage.count("messages from others");
      }
    }
  };
}
