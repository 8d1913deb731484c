/**
 * The servers of `zerohop run --redirect`: those of `zerohop/register`, for a tree of processes.
 * Its Node processes reach them through a private socket. For other programs, `REDIS_URL` names a
 * port with a password, unless `--keep-env` is given. `tree-url.ts` says where that leads.
 */
import { toBinary } from "../../base/bytes.ts";
import { ReplyReader } from "../../client/reply-reader.ts";
import { ownFolder } from "../../env/engine-loader.ts";
import { randomHex } from "../../env/entropy.ts";
import type { StartableLink } from "../../env/sockets/portable/net-link.ts";
import { encodeRequests, valueOf } from "../exchange.ts";
import type { LazyEngine } from "../lazy-engine.ts";
import { HOST } from "../runner.ts";
import { workingDirectory } from "../system/env-files.ts";
import { type Greeting, listenForGreetings } from "../system/greeting-listener.ts";
import { makePrivatePath } from "../system/private-socket.ts";
import { pinsNode } from "../system/project-folders.ts";
import type { ServerOptions } from "../types.ts";
import { addressOf, databaseOf, type Place, placeOf, placesInEnvironment } from "./addresses.ts";
import { FileServers } from "./file-servers.ts";
import { Routes } from "./routes.ts";
import { type Header, treeCommand, treeVariables } from "./tree-protocol.ts";
import type { TreeTargets } from "./tree-targets.ts";
import { TreeUrl } from "./tree-url.ts";

export type TreeOptions = {
  /** For every server. */
  readonly directives: ServerOptions;
  readonly intercept: readonly string[];
  readonly passThrough: readonly string[];
  /** Leaves `REDIS_URL` to the application. */
  readonly keepsEnv: boolean;
  readonly env: NodeJS.ProcessEnv;
  readonly targets: TreeTargets;
  say(text: string): void;
};

export type Tree = {
  /** For the environment of the tree's first process. */
  readonly variables: Readonly<Record<string, string>>;
  /** That process's command, as it must be run. */
  adapt(command: readonly string[]): string[];
  close(): Promise<void>;
};

type Accept = (header: Header, link: StartableLink) => void;
type Door = { readonly port: number; readonly url: string; close(): void };

const NEWLINE = 10;

export async function serveTree(engine: LazyEngine, options: TreeOptions): Promise<Tree> {
  const { env, keepsEnv, targets } = options;
  const { port: _, ...directives } = options.directives;
  const passThrough = options.passThrough.map(placeOf);
  const intercepted = options.intercept.map(placeOf);
  const routes = new Routes();
  routes.set(intercepted, "memory");
  routes.set(passThrough, "network");
  const isKept = (place: Place): boolean => routes.of(place) !== "network";
  const guesses = !keepsEnv && !env["REDIS_URL"];
  const url = new TreeUrl(env, isKept, guesses ? options.say : null);
  const servers = new FileServers(engine, globalThis, { directives });
  // Bad directives fail here, and not at a client's first connection.
  servers.at(url.main);
  const door = keepsEnv ? null : await openDoor(servers, url, options);
  const accept: Accept = ({ asker, own, place, project }, link) => {
    const isUrl = door !== null && addressOf(place) === addressOf({ port: door.port });
    const { named, server } = isUrl ? url.ofMember(own, project.folder) : url.at(place);
    const target = targets.of(project);
    if (target === null) link.destroy();
    else servers.at(server).accept(link, servers.directoryAt(named, asker, target), target);
  };
  const { path, remove } = makePrivatePath();
  const socket = await listenForGreetings({ path }, () => headerGreeting(accept));
  const settings = {
    path,
    standIn: guesses ? door!.port : null,
    keepsEnv,
    passThrough,
    intercept: [...intercepted.filter(isKept), ...(door ? [{ port: door.port }] : [])],
    named: placesInEnvironment(env),
    pinsNode: pinsNode(workingDirectory()),
  };
  return {
    variables: {
      ...treeVariables(ownFolder(), settings, env),
      ...(door && isKept(url.main) && { REDIS_URL: door.url }),
    },
    adapt: (command) => treeCommand(ownFolder(), command, "."),
    async close() {
      door?.close();
      socket.close();
      remove();
    },
  };
}

/** Opens the port that `REDIS_URL` names. */
async function openDoor(servers: FileServers, url: TreeUrl, options: TreeOptions): Promise<Door> {
  const { directives, targets } = options;
  const password = String(directives["requirepass"] || randomHex(24));
  const accept = (link: StartableLink): void => {
    const { named, server } = url.ofOtherProgram();
    // Other programs could not follow to an address that exists only in memory.
    const asker = { takesEither: true, seeds: [] };
    const directory = { ...servers.directoryAt(named, asker), clusterNode: () => null };
    servers.at(server).accept(link, directory, targets.own);
  };
  const place = { host: HOST, port: Number(directives["port"]) || 0 };
  const { close, port } = await listenForGreetings(place, () =>
    loginGreeting(toBinary(password), accept),
  );
  const db = databaseOf(url.main);
  const login = `default:${encodeURIComponent(password)}`;
  return { close, port, url: `redis://${login}@${HOST}:${port}${db === 0 ? "" : `/${db}`}` };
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
    const { asker, own, place, project } = JSON.parse(line) as Header;
    const plain = ({ host, path, port }: Place): Place => ({ host, path, port });
    return {
      place: plain(place),
      own: own && { place: plain(own.place), isLoaded: own.isLoaded },
      project: { folder: project.folder, variable: project.variable },
      asker: { takesEither: asker.takesEither, seeds: asker.seeds.map(plain) },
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
