/**
 * The console's answers to HTTP requests. It has no rights of its own: every request carries a
 * login for the servers, which check it anew each time. The login travels in a header that other
 * sites cannot send, and there are no cookies, so no other site can act in a visitor's name.
 * Only the console of a folder knows a password, and uses it for visitors that have its token.
 */
import { ConnectionError, ReplyError } from "../client/client-errors.ts";
import type { Access, Peers } from "../client/peers.ts";
import { stringOf } from "../client/reply-values.ts";
import { realTime, repeat } from "../env/real-time.ts";
import { sha256Hex } from "../env/sha256.ts";
import {
  type HttpAnswer,
  type HttpRequest,
  refuseForeignHost,
} from "../env/sockets/http/http-server.ts";
import { CONSOLE_IDLE_MS } from "../limits.ts";
import type { Words } from "../tool/cli/cli.ts";
import { Refusal } from "../tool/flags.ts";
import { checkWrite, commandNames, type Rights, runCommand } from "./actions.ts";
import { visible } from "./escapes.ts";
import { entrances } from "./feed/survey.ts";
import { KEYS_HIDDEN, reasonOf, Watcher } from "./feed/watcher.ts";
import { Jobs } from "./jobs.ts";
import { answerAboutKeys, checkSelect, selectOf } from "./key-requests.ts";
import { LiveViews } from "./live-views.ts";
import { OwnClients, OwnPeers } from "./own-clients.ts";
import { Denial, STATUS, TOKEN_CODE } from "./picture.ts";

type Visit = Rights & {
  readonly request: HttpRequest;
  /** The server's password, for a visitor who gives the token in its place. */
  readonly proxy?: { readonly token: string; readonly password: string } | undefined;
};
export type AdminVisit = Visit & {
  /** For a server that speaks only TLS. `trusted` are paths of certificates. */
  readonly tls: { readonly trusted: readonly string[]; readonly wantsCertificate: boolean } | null;
};

const PAGE = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>ZeroHop console</title>
<link rel="icon" href="data:,">
<link rel="stylesheet" href="/console/page.css">
<script type="module" src="/console/page.js"></script>
<body><noscript>The console needs JavaScript.</noscript></body>
</html>
`;
const PATIENCE_MS = 20_000;
const LOGINS_MAX = 8;

function answerOf(status: number, type: string, text: string): HttpAnswer {
  return { status, contentType: `${type}; charset=utf-8`, text };
}

function failureOf(error: unknown): HttpAnswer {
  const say = (status: number, text: string): HttpAnswer => answerOf(status, "text/plain", text);
  if (error instanceof Denial) return say(error.status, error.message);
  if (error instanceof Refusal)
    return say(STATUS.refused, `Refused: ${error.message} ${error.advice}`);
  if (error instanceof SyntaxError || error instanceof URIError)
    return say(STATUS.bad, "The request is malformed.");
  const isLogin =
    error instanceof ReplyError && /^(NOAUTH|WRONGPASS|ERR AUTH) /.test(error.message);
  return say(isLogin ? STATUS.login : STATUS.failed, visible(reasonOf(error).trim()));
}

function loginOf({ proxy }: Visit, login: string): Access {
  const [username, password = ""] = login.split(":").map(decodeURIComponent);
  if (proxy === undefined) return { username, password };
  // Hashes are compared, so that the time tells nothing about the token.
  const [given, token] = [password, proxy.token].map((text) => sha256Hex(Buffer.from(text)));
  if (given === token) return { password: proxy.password };
  throw new Denial(
    STATUS.login,
    password === "" ? TOKEN_CODE : `${TOKEN_CODE} The token is wrong.`,
  );
}

/** Throws unless the first node that answers accepts the login. */
async function checkLogin(peers: Peers, addresses: readonly string[]): Promise<void> {
  for (const address of addresses) {
    try {
      const reply = stringOf(await peers.ask(address, "PING"));
      if (/^(NOAUTH|DENIED) /.test(reply)) throw new ReplyError(reply);
      return;
    } catch (error) {
      if (!(error instanceof ConnectionError) || address === addresses.at(-1)) throw error;
    }
  }
}

export class Site {
  readonly #syntax: Words;
  readonly #files: ReadonlyMap<string, HttpAnswer>;
  /** By address and login, the least recently used first. */
  readonly #watchers = new Map<string, { watcher: Watcher; usedMs: number }>();
  readonly #own: OwnClients = new OwnClients();
  readonly #live: LiveViews = new LiveViews(this.#own);
  readonly #jobs: Jobs = new Jobs(this.#own);

  constructor(syntax: Words, asset: (name: string) => string) {
    this.#syntax = syntax;
    this.#files = new Map([
      ...["/", "/console", "/console/"].map(
        (path) => [path, answerOf(200, "text/html", PAGE)] as const,
      ),
      ["/console/page.js", answerOf(200, "text/javascript", asset("console-page.js"))],
      ["/console/page.css", answerOf(200, "text/css", asset("console-page.css"))],
    ]);
    repeat(CONSOLE_IDLE_MS / 10, () => this.#dropUnused());
  }

  isBusy(): boolean {
    return this.#jobs.isBusy;
  }

  /** `access` says how to reach the servers, or throws why they cannot be reached. */
  async answer(visit: Visit, access: () => Access): Promise<HttpAnswer> {
    const { method, path, host, login } = visit.request;
    const refusal = refuseForeignHost(host);
    if (refusal !== null) return refusal;
    if (method === "GET" || method === "HEAD")
      return this.#files.get(path) ?? answerOf(STATUS.missing, "text/plain", "not found\n");
    let peers: OwnPeers | undefined;
    try {
      if (method !== "POST" || login === undefined)
        throw new Denial(STATUS.forbidden, "This needs POST and the header X-ZeroHop-Login.");
      const body = Object(JSON.parse(visit.request.body || "{}")) as Record<string, unknown>;
      const greeting = [selectOf(body["database"])].filter((words) => words !== null);
      peers = new OwnPeers(
        this.#own,
        { ...access(), ...loginOf(visit, login) },
        PATIENCE_MS,
        greeting,
      );
      const watcher = await this.#watcherFor(peers, visit.seed, login);
      return answerOf(
        200,
        "application/json",
        JSON.stringify((await this.#act(visit, body, peers, watcher)) ?? null),
      );
    } catch (error) {
      return failureOf(error);
    } finally {
      peers?.release();
    }
  }

  #dropUnused(): void {
    for (const [key, { watcher, usedMs }] of this.#watchers) {
      if (this.#watchers.size <= LOGINS_MAX && realTime.nowMs() - usedMs < CONSOLE_IDLE_MS) return;
      watcher.stop();
      this.#jobs.forget((plan) => plan.watcher === watcher);
      this.#watchers.delete(key);
    }
  }

  async #watcherFor(peers: Peers, seed: string, login: string): Promise<Watcher> {
    const key = `${seed} ${login}`;
    const known = (): Watcher | undefined => this.#watchers.get(key)?.watcher;
    const addresses = entrances(seed, known()?.view ?? null);
    // Only a new connection tells why a login is refused, or logs in by a certificate.
    if (!(await known()?.pulse.acceptsLogin(addresses))) await checkLogin(peers, addresses);
    const hidesKeys =
      known() === undefined &&
      seed.startsWith("/") &&
      (await this.#takesAnyPassword(peers.access, seed));
    const watcher = known() ?? new Watcher(peers.access, seed, hidesKeys, this.#own);
    this.#watchers.delete(key);
    this.#watchers.set(key, { watcher, usedMs: realTime.nowMs() });
    this.#dropUnused();
    return watcher;
  }

  /**
   * A user without a password accepts every one, so a visitor's having typed one proves nothing.
   */
  async #takesAnyPassword({ username, password = "" }: Access, seed: string): Promise<boolean> {
    const stranger = new OwnPeers(
      this.#own,
      { username: username || "default", password: `not ${password}` },
      PATIENCE_MS,
    );
    const isRefused = await stranger.ask(seed, "PING").then(
      () => false,
      (error) => error.code === "WRONGPASS",
    );
    stranger.close();
    return !isRefused;
  }

  async #act(
    visit: Visit,
    body: Record<string, unknown>,
    peers: Peers,
    watcher: Watcher,
  ): Promise<unknown> {
    const name = visit.request.path.replace("/console/", "");
    const text = (field: string): string => String(body[field] ?? "");
    const words = [body["words"]].flat().map(String);
    const picture = await watcher.pictureAfter(Number(body["after"]));
    const view = watcher.view!;
    if (name === "view")
      return {
        ...picture,
        mayWrite: visit.mayWrite,
        ...this.#jobs.state(view),
      };
    if (watcher.hidesKeys) throw new Denial(STATUS.forbidden, KEYS_HIDDEN);
    const select = selectOf(body["database"]);
    if (select !== null) await checkSelect(peers, view, select);
    switch (name) {
      case "live":
        if (body["isFirst"] === true) {
          const channels = body["channels"] === null ? null : text("channels") || "*";
          await this.#live.start(peers.access, view, { id: text("id"), channels });
        }
        return this.#live.take(peers.access, text("id"));
      case "live-end":
        return this.#live.end(peers.access, text("id"));
      case "commands":
        return commandNames(peers, view);
      case "command":
        return runCommand(peers, view, visit, this.#syntax, {
          node: text("node"),
          line: text("line"),
          confirmed: text("confirmed"),
        });
      case "plan":
        return this.#jobs.plan(peers.access, watcher, words);
      case "run":
        checkWrite(visit, text("confirmed"));
        return this.#jobs.start(peers, watcher, text("id"));
      case "pause":
        return this.#jobs.operationOf(peers.access).pause(body["isPaused"] === true);
      case "cancel":
        return this.#jobs.operationOf(peers.access).cancel();
      case "dismiss":
        checkWrite(visit, null);
        return this.#jobs.dismissFailure();
      default:
        return answerAboutKeys(name, { peers, view, picture, rights: visit, body, text });
    }
  }
}
