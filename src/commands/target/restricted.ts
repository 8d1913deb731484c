/** Whom the directive `target` restricts. */
import { UNRESTRICTED } from "../../config/target.ts";
import { APPLICATION } from "../connection/client-names.ts";
import { NODE_USER } from "../core/hosts/cluster.ts";
import type { Session } from "../core/session.ts";

export function isRestricted({ isApplying, isSentinel, name, user }: Session): boolean {
  const isOwn = user === APPLICATION || user.name === NODE_USER;
  return !isApplying && isSentinel !== true && !isOwn && name !== UNRESTRICTED;
}
