/**
 * Who may use the HTTP port. Every request logs in, so a changed password holds at once. Without a
 * password only the place of the caller protects the data, and a browser on this machine is in
 * that place too: a web page needs an origin that the operator has named, or a secret.
 */

import type { User } from "../acl/user.ts";
import { toBinary } from "../base/bytes.ts";
import { DEFAULT_USER } from "../commands/connection/client-names.ts";
import type { UsersHost } from "../commands/core/hosts/server.ts";
import type { HttpHeaders } from "../env/sockets/http/link-http.ts";
import { isLocalHost } from "../env/sockets/http/local-host.ts";
import type { ClientSession } from "../server/session/client-session.ts";
import { isLocalAddress } from "../server/session/protected-mode.ts";
import { standingOf } from "./origins.ts";
import { Refusal } from "./refusal.ts";

export const FROM_A_PAGE: Refusal = new Refusal(
  403,
  "DENIED Web pages may not use this port: see http-allow-origin",
);
const FOREIGN_HOST = new Refusal(
  403,
  "DENIED Without a password, the header Host must be localhost or an address",
);
export const NOT_LOOPBACK: Refusal = new Refusal(
  403,
  "DENIED Without a password this port serves loopback only: set requirepass",
);
const NO_TOKEN = new Refusal(401, "NOAUTH Send the header Authorization: Bearer TOKEN");
const WRONG_TOKEN = new Refusal(
  401,
  "WRONGPASS The token is neither the default user's password nor user:password",
);

type Login = { readonly name: string; readonly user: User | null };

/** Of one connection. */
export class Access {
  /** Spares hashing the same password again, for as long as no user or setting has changed. */
  private last: { token: string; serial: number; login: Login } | null = null;

  /** Logs the session in as the user of the request. `queryToken` is the parameter `_token`. */
  admit(session: ClientSession, headers: HttpHeaders, queryToken: string | null): Refusal | null {
    const { config, controlLog, services } = session.server;
    if (controlLog.isBehind()) controlLog.take();
    const { users } = services;
    const { authorization, host = "", origin } = headers;
    const site = headers["sec-fetch-site"] ?? "none";
    const page = origin !== undefined || site !== "none" ? standingOf(config, origin) : null;
    if (page === "none") return FROM_A_PAGE;
    const token = authorization === undefined ? queryToken : bearerOf(authorization);
    if (token === null && !users.initial.isOpen) return NO_TOKEN;
    const { name, user } = this.login(users, token ?? "", controlLog.serial);
    if (user === null) {
      services.clients.loginFailed(session.id, name);
      return WRONG_TOKEN;
    }
    if (page === "any" && user.isOpen && !isSecret(config.text("http-page-token"), token ?? ""))
      return FROM_A_PAGE;
    if (user.isOpen || users.initial.isOpen) {
      if (!isLocalAddress(session.remote)) return NOT_LOOPBACK;
      if (!isLocalHost(host)) return FOREIGN_HOST;
      // An image or a link sends no Origin, and Sec-Fetch-Site only to some addresses.
      const isBrowser = headers["user-agent"]?.startsWith("Mozilla/") === true;
      if (isBrowser && page === null && authorization === undefined) return FROM_A_PAGE;
    }
    if (session.user !== user || !session.isAuthenticated) session.login(user);
    return null;
  }

  private login(users: UsersHost, token: string, serial: number): Login {
    if (this.last?.token === token && this.last.serial === serial) return this.last.login;
    let login = userOf(users, token);
    // `fetch` sends a header in Latin-1, while a password is usually stored in UTF-8.
    const recoded = toBinary(token);
    if (login.user === null && recoded !== token) login = userOf(users, recoded);
    this.last = { token, serial, login };
    return login;
  }
}

/** Takes the same time wherever the two differ. An empty secret matches nothing. */
function isSecret(secret: string, token: string): boolean {
  let difference = secret.length ^ token.length;
  for (let at = 0; at < secret.length; at++)
    difference |= secret.charCodeAt(at) ^ token.charCodeAt(at);
  return secret !== "" && difference === 0;
}

function bearerOf(authorization: string): string | null {
  return authorization.slice(0, 7).toLowerCase() === "bearer " ? authorization.slice(7) : null;
}

/** Names and passwords may both contain colons, so each colon is tried. */
function userOf(users: UsersHost, token: string): Login {
  let name: string | null = null;
  for (let at = token.indexOf(":"); at >= 0; at = token.indexOf(":", at + 1)) {
    if (users.find(token.slice(0, at)) === null) continue;
    name = token.slice(0, at);
    const user = users.login(name, token.slice(at + 1));
    if (user !== null) return { name, user: user as User };
  }
  // A user's wrong password must not give the rights of a default user who needs none.
  const isFinal = name !== null && users.initial.isOpen;
  const user = isFinal ? null : (users.login(DEFAULT_USER, token) as User | null);
  return { name: name ?? DEFAULT_USER, user };
}
