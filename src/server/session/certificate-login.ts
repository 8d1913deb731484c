/** `tls-auth-clients-user`: a client's certificate names its user. */
import type { Session } from "../../commands/core/session.ts";
import type { Link } from "../../env/env.ts";
import { statIndex } from "../../observe/counters.ts";
import type { ThreadContext } from "../context.ts";

const DENIED_CERTIFICATES = statIndex("acl_denied_certificate");

/** Call when the first input arrives after the TLS handshake. */
export function loginByCertificate(server: ThreadContext, link: Link, session: Session): void {
  const { users } = server.services;
  const name = server.config.text("tls-auth-clients-user") === "CN" ? link.peerName?.() : undefined;
  if (name === undefined) return;
  if (users.info(name)?.flags.includes("on")) session.login(users.find(name)!);
  else server.stats.add(DENIED_CERTIFICATES, 1);
}
