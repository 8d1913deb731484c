/**
 * The servers of `zerohop run --redirect`: those of `zerohop/register`, for a tree of processes.
 * Its Node processes reach them through a private socket. For other programs, `REDIS_URL` names a
 * port with a password, which leads to the server at the address that the environment had before.
 */
import { ReplyReader } from "../../client/reply-reader.ts";
import { ownFolder } from "../../env/engine-loader.ts";
import { randomHex } from "../../env/entropy.ts";
import { envFiles } from "../../env/files/env-files.ts";
import {
  type Greeting,
  listenForGreetings,
} from "../../env/sockets/listeners/greeting-listener.ts";
import { makePrivatePath } from "../../env/sockets/listeners/private-socket.ts";
import type { StartableLink } from "../../env/sockets/portable/net-link.ts";
import { encodeRequests, valueOf } from "../exchange.ts";
import type { LazyEngine } from "../lazy-engine.ts";
import { HOST } from "../runner.ts";
import type { ServerOptions } from "../types.ts";
import { addressOf, databaseOf, type Place, placeOf, placesInEnvironment } from "./addresses.ts";
import { FileServers } from "./file-servers.ts";
import type { Directory } from "./handshake.ts";
import { projectServer } from "./project-server.ts";
import { Routes } from "./routes.ts";
import { type Header, treeVariables } from "./tree-protocol.ts";
import type { TreeTargets } from "./tree-targets.ts";

export type TreeOptions = {
  /** For every server. */
  readonly directives: ServerOptions;
  readonly intercept: readonly string[];
  readonly passThrough: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  readonly targets: TreeTargets;
};

export type Tree = {
  /** For the environment of the tree's first process. */
  readonly variables: Readonly<Record<string, string>>;
  close(): Promise<void>;
};

type Accept = (header: Header, link: StartableLink) => void;

const NEWLINE = 10;

export async function serveTree(engine: LazyEngine, options: TreeOptions): Promise<Tree> {
  const { env, targets } = options;
  const { port = 0, ...directives } = options.directives;
  const passThrough = options.passThrough.map(placeOf);
  const intercepted = options.intercept.map(placeOf);
  const routes = new Routes("all");
  routes.set(intercepted, "memory");
  routes.set(passThrough, "network");
  const isKept = (place: Place): boolean => routes.of(place) !== "network";
  // A child that lacks these variables may still dial their addresses.
  const named = placesInEnvironment(env);
  const intercept = [...named, ...intercepted].filter(isKept);
  const hasUrl = Boolean(env["REDIS_URL"]);
  const main = (hasUrl ? undefined : projectServer(envFiles(), env)) ?? named[0] ?? {};
  const db = databaseOf(main);
  const servers = new FileServers(engine, globalThis, { directives });
  // Bad directives fail here, and not at a client's first connection.
  servers.at(main);
  const accept: Accept = ({ place, project, takesEither }, link) => {
    const own = addressOf(place) === addressOf({ port: door.port }) ? main : place;
    const target = targets.of(project);
    if (target === null) link.destroy();
    else servers.at(own).accept(link, servers.directoryAt(own, takesEither, target), target);
  };
  // Other programs could not follow to an address that exists only in memory.
  const directoryOfDoor = (): Directory => ({
    ...servers.directoryAt(main, true),
    clusterNode: () => null,
  });
  const password = String(directives["requirepass"] || randomHex(24));
  const door = await listenForGreetings({ host: HOST, port: Number(port) || 0 }, () =>
    loginGreeting(Buffer.from(password).toString("latin1"), (link) =>
      servers.at(main).accept(link, directoryOfDoor(), targets.own),
    ),
  );
  const { path, remove } = makePrivatePath();
  const socket = await listenForGreetings({ path }, () => headerGreeting(accept));
  const standIn = hasUrl ? null : door.port;
  const settings = { path, standIn, passThrough, intercept: [...intercept, { port: door.port }] };
  const login = `default:${encodeURIComponent(password)}`;
  const url = `redis://${login}@${HOST}:${door.port}${db === 0 ? "" : `/${db}`}`;
  return {
    variables: {
      ...treeVariables(ownFolder(), settings, env),
      ...(isKept(main) && { REDIS_URL: url }),
    },
    async close() {
      door.close();
      socket.close();
      remove();
    },
  };
}

function headerGreeting(accept: Accept): Greeting {
  return {
    accept: null,
    read(input) {
      const end = input.indexOf(NEWLINE);
      if (end < 0) return 0;
      const header = headerOf(input.toString("utf8", 0, end));
      if (header === null) return null;
      this.accept = (link) => accept(header, link);
      return end + 1;
    },
  };
}

function headerOf(line: string): Header | null {
  try {
    const { place, project, takesEither } = JSON.parse(line) as Header;
    return {
      place: { host: place.host, path: place.path, port: place.port },
      project: { folder: project.folder, variable: project.variable },
      takesEither,
    };
  } catch {
    return null;
  }
}

/** Refuses requests until one has the password. The server then answers that one. */
function loginGreeting(password: string, accept: (link: StartableLink) => void): Greeting {
  return {
    accept: null,
    read(input, reply) {
      const reader = new ReplyReader();
      reader.push(input);
      let used = 0;
      try {
        for (let request = reader.next(); request !== null; request = reader.next()) {
          const words = (valueOf(request) as unknown[]).map(String);
          if (/^(?:auth|hello)$/i.test(words[0]!) && words.includes(password)) {
            this.accept = accept;
            break;
          }
          reply("-NOAUTH Authentication required.\r\n");
          used += encodeRequests([words]).length;
        }
        return used;
      } catch {
        return null;
      }
    },
  };
}
