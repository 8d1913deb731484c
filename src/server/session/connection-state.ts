/**
 * Everything that a client has set on its connection, or that the server remembers about the
 * client.
 *
 * The object moves to another thread whole, and RESET replaces it whole, so a new field needs no
 * code for either. Except for `user`, it must hold only data that can be cloned. State that ties a
 * session to its thread, such as subscriptions and watched keys, does not belong here.
 */
import type { SessionUser } from "../../commands/core/hosts/server.ts";
import { newReplyMode, type ReplyMode, replyModeAfterReset } from "./reply-mode.ts";

/** Facts that never change. */
export type ConnectionOrigin = {
  readonly createdMs: number;
  readonly remote: string;
  readonly local: string;
  readonly isUnix: boolean;
};

export type ConnectionState = {
  readonly origin: ConnectionOrigin;
  user: SessionUser;
  isAuthenticated: boolean;
  failedLogins: number;
  db: number;
  proto: number;
  name: string;
  libName: string;
  libVersion: string;
  readonlyMode: boolean;
  isAsking: boolean;
  noTouch: boolean;
  noEvict: boolean;
  takesRedirects: boolean;
  replies: ReplyMode;
  lastUseMs: number;
  /** Id of the last command, -1 for none or an unknown one. */
  lastCommand: number;
};

/** The state as sent to another thread. The user is a name, since user objects are per thread. */
export type MovingState = Omit<ConnectionState, "user"> & { readonly user: string };

/** The user of a new connection. `isOpen` means that the user needs no login. */
type InitialUser = SessionUser & { readonly isOpen?: boolean };

export function newState(origin: ConnectionOrigin, user: InitialUser): ConnectionState {
  return {
    origin,
    user,
    isAuthenticated: user.isOpen === true,
    failedLogins: 0,
    db: 0,
    proto: 2,
    name: "",
    libName: "",
    libVersion: "",
    readonlyMode: false,
    isAsking: false,
    noTouch: false,
    noEvict: false,
    takesRedirects: false,
    replies: newReplyMode(),
    lastUseMs: origin.createdMs,
    lastCommand: -1,
  };
}

/** A new client's state, except for the fields that RESET keeps. */
export function stateAfterReset(old: ConnectionState, user: InitialUser): ConnectionState {
  const { failedLogins, lastCommand, lastUseMs, libName, libVersion, takesRedirects } = old;
  const kept = { failedLogins, lastCommand, lastUseMs, libName, libVersion, takesRedirects };
  const replies = replyModeAfterReset(old.replies);
  return Object.assign(newState(old.origin, user), kept, { replies });
}

export function stateToMove(state: ConnectionState): MovingState {
  return { ...state, user: state.user.name };
}

/** Builds on `newState`, so that V8 sees the same shape as in every other session. */
export function stateAfterMove(moved: MovingState, user: SessionUser): ConnectionState {
  return Object.assign(newState(moved.origin, user), moved, { user });
}
