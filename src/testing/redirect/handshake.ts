/**
 * Stands between an unchanged client and its server in memory until the client's first ordinary
 * command. It accepts the application's own login, and answers the questions by which cluster and
 * Sentinel clients find their servers. It only rewrites requests, so replies stay in order.
 */
import { fromBinary } from "../../base/bytes.ts";
import { ReplyReader } from "../../client/reply-reader.ts";
import { UNRESTRICTED } from "../../config/target.ts";
import type { Endpoint } from "../../env/network.ts";
import { SLOTS } from "../../limits.ts";
import { encodeRequests, type Request, valueOf } from "../exchange.ts";

/** What the address that was dialed tells its clients. */
export type Directory = {
  /** Sentinels have announced the address as a replica. */
  readonly isReplica: boolean;
  /** A cluster client has asked this address before. */
  readonly isSeed: boolean;
  /** Null if the server should answer for itself. */
  clusterNode(): Endpoint | null;
  primary(name: string): Endpoint;
  replica(name: string): Endpoint;
};

export type HandshakeHost = {
  checksLogin(user: string): boolean;
  /** The client has sent its first ordinary command. */
  began(): void;
};

const COMMANDS = /^(?:AUTH|CLIENT|CLUSTER|HELLO|INFO|PING|READONLY|SELECT|SENTINEL)$/i;
const COMMAND_NAME = /^\*\d+\r\n\$\d+\r\n(.*)\r\n/;
const PART_OF_HEAD = /^(?:\*\d*(?:\r\n?(?:\$\d*(?:\r\n?\w*\r?)?)?)?)?$/;
/** Enough for the name of each of those commands. */
const HEAD_BYTES = 32;
const NODE_ID = "0".repeat(40);

export class Handshake {
  isOver = false;
  private readonly directory: Directory;
  private readonly host: HandshakeHost;
  private input: Buffer = Buffer.alloc(0);

  constructor(directory: Directory, host: HandshakeHost) {
    this.directory = directory;
    this.host = host;
  }

  /** Takes the client's bytes, and returns those for the server. */
  translate(chunk: Uint8Array): Buffer {
    const requests: Request[] = [];
    this.input = Buffer.concat([this.input, chunk]);
    for (;;) {
      const words = this.nextRequest();
      if (words === "incomplete") return encodeRequests(requests);
      if (words === "ordinary") break;
      requests.push(this.rewrite(words));
    }
    const bytes = Buffer.concat([encodeRequests(requests), this.input]);
    this.input = Buffer.alloc(0);
    this.isOver = true;
    this.host.began();
    return bytes;
  }

  /** Inline and malformed requests are ordinary: the server deals with them. */
  private nextRequest(): string[] | "incomplete" | "ordinary" {
    const { input } = this;
    const head = input.toString("latin1", 0, HEAD_BYTES);
    const name = COMMAND_NAME.exec(head)?.[1];
    if (name === undefined)
      return head.length < HEAD_BYTES && PART_OF_HEAD.test(head) ? "incomplete" : "ordinary";
    if (!COMMANDS.test(name)) return "ordinary";
    const reader = new ReplyReader();
    reader.push(input);
    try {
      const request = reader.next();
      if (request === null) return "incomplete";
      const words = (valueOf(request) as unknown[]).map(String);
      const bytes = encodeRequests([words]);
      if (!bytes.equals(input.subarray(0, bytes.length))) return "ordinary";
      this.input = input.subarray(bytes.length);
      return words;
    } catch {
      return "ordinary";
    }
  }

  private rewrite(words: string[]): Request {
    const [command, subcommand] = words.slice(0, 2).map((word) => word.toUpperCase());
    if (command === "AUTH") return this.withLogin(words);
    if (command === "HELLO") return this.withUser(words, words.findIndex(isAuth) + 1);
    // ioredis drops a replica whose INFO has another role, and accepts one that has none.
    if (command === "INFO" && words.length === 1 && this.directory.isReplica)
      return ["INFO", "persistence"];
    if (command === "CLUSTER") return this.clusterAnswer(subcommand) ?? words;
    if (command === "SENTINEL") return this.sentinelAnswer(subcommand, words[2]) ?? words;
    return words;
  }

  /** A server without a password refuses `AUTH password`, and takes `AUTH default password`. */
  private withLogin(words: string[]): Request {
    if (words.length === 3) return this.withUser(words, 1);
    const isIgnored = words.length === 2 && !this.host.checksLogin("default");
    return isIgnored ? ["AUTH", "default", words[1]!] : words;
  }

  private withUser(words: string[], at: number): Request {
    const user = at > 0 ? words[at] : undefined;
    if (user === undefined || this.host.checksLogin(user) || this.host.checksLogin("default"))
      return words;
    return words.with(at, "default");
  }

  private clusterAnswer(subcommand: string | undefined): Request | null {
    // Only a client that maps the node's address back to a seed asks for this here.
    if (subcommand === "INFO" && this.directory.isSeed) return ["ECHO", "cluster_state:ok\r\n"];
    const node = subcommand === "SLOTS" ? this.directory.clusterNode() : null;
    return node && answer([[0, SLOTS - 1, [node.host, node.port, NODE_ID]]]);
  }

  private sentinelAnswer(subcommand: string | undefined, name: string | undefined): Request | null {
    if (name === undefined) return null;
    const { directory } = this;
    const text = fromBinary(name);
    const fields = ({ host, port }: Endpoint, flags: string): object => ({
      map: { name, flags, ip: host, port: String(port), runid: NODE_ID, "config-epoch": "0" },
    });
    switch (subcommand) {
      case "GET-MASTER-ADDR-BY-NAME":
        return answer(Object.values(directory.primary(text)).map(String));
      case "MASTER":
        return answer(fields(directory.primary(text), "master"));
      case "REPLICAS":
      case "SLAVES":
        return answer([fields(directory.replica(text), "slave")]);
      case "SENTINELS":
        return answer([]);
      default:
        return null;
    }
  }
}

function isAuth(word: string): boolean {
  return word.toUpperCase() === "AUTH";
}

/** A request whose reply is this value, in the connection's protocol. `{ map }` becomes a map. */
function answer(value: object): Request {
  return ["EVAL_RO", `--${UNRESTRICTED}\nreturn cjson.decode(ARGV[1])`, 0, JSON.stringify(value)];
}
