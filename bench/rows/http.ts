/** Row `http`: a GET over the REST protocol, beside a bare `node:http` server. */
import { connect } from "node:net";
import { fileURLToPath } from "node:url";
import { pinPlan } from "../options.ts";
import { peerCells } from "../peers.ts";
import { allowedCores, cpuBetweenNs, readCpu } from "../process-stats.ts";
import { progress, type Row } from "../row.ts";
import { planServer, withServers } from "../server.ts";
import { inTurns } from "../stats.ts";

const CONNECTIONS = 32;
const TOKEN = "bench";
const BARE = fileURLToPath(new URL("../bare-http-server.js", import.meta.url));

/** With the headers that matter among those of Upstash's client. */
function requestOf(...words: string[]): string {
  const body = JSON.stringify(words);
  const headers = [
    ...["POST / HTTP/1.1", "Host: 127.0.0.1", `Authorization: Bearer ${TOKEN}`],
    ...[
      "Content-Type: application/json",
      "Upstash-Encoding: base64",
      `Content-Length: ${body.length}`,
    ],
  ];
  return `${headers.join("\r\n")}\r\n\r\n${body}`;
}

/** Sends the request again after each response, until `endMs`. Resolves with their number. */
function drive(port: number, request: string, endMs: number): Promise<number> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host: "127.0.0.1", port, noDelay: true }).setEncoding("latin1");
    let count = 0;
    let response = "";
    socket.on("error", reject).on("close", () => resolve(count));
    socket.on("data", (text: string) => {
      response += text;
      if (!response.endsWith("}")) return;
      if (!response.startsWith("HTTP/1.1 200")) socket.destroy(new Error(response));
      response = "";
      count++;
      if (performance.now() < endMs) socket.write(request);
      else socket.destroy();
    });
    socket.write(request);
  });
}

type Side = { readonly pid: number; readonly port: number };

async function measure(
  { pid, port }: Side,
  seconds: number,
): Promise<{ rate: number; us: number }> {
  const [beganMs, before] = [performance.now(), readCpu(pid)];
  const one = (): Promise<number> => drive(port, requestOf("GET", "key"), beganMs + 1000 * seconds);
  const counts = await Promise.all(Array.from({ length: CONNECTIONS }, one));
  const count = counts.reduce((sum, each) => sum + each);
  return {
    rate: (1000 * count) / (performance.now() - beganMs),
    us: cpuBetweenNs(before, readCpu(pid)) / 1000 / count,
  };
}

export const http: Row = {
  name: "http",
  summary: "requests over HTTP beside a bare node:http server",
  defaults: { pairs: 5 },
  run(options) {
    const { server: cores } = pinPlan(allowedCores(), 1, options.pin);
    const plan = planServer(options, "zerohop", 1, cores);
    const extra = (port: number): string[] => [
      "--http-port",
      `${port + 1}`,
      "--requirepass",
      TOKEN,
    ];
    const plans = [
      { ...plan, extra, morePorts: 1 },
      { ...plan, entry: BARE },
    ];
    return withServers(plans, async ([ours, bare]) => {
      progress("http");
      const sides = [{ pid: ours!.pid, port: ours!.port + 1 }, bare!];
      await drive(sides[0]!.port, requestOf("SET", "key", "value"), 0);
      const run = (rounds: number) =>
        inTurns(sides, rounds, (side) => measure(side, options.seconds));
      await run(options.smoke ? 0 : 1);
      const rounds = await run(options.pairs);
      const cells = (figure: "rate" | "us"): string[] =>
        peerCells(rounds.map((some) => some.map((round) => round[figure])));
      return {
        title: `http: GET with a password, ${CONNECTIONS} connections, one thread`,
        columns: ["figure", "zerohop", "node:http", "ratio"],
        rows: [
          ["requests a second", ...cells("rate")],
          ["server's CPU per request, us", ...cells("us")],
        ],
        notes: ["The bare server answers a constant, and reads neither headers nor body."],
      };
    });
  },
};
