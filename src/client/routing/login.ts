/**
 * The user and password of a client. Programs mask their options or reuse them for another client,
 * so plain values are copied. Programs also rotate passwords, so a getter is read for each
 * connection, and a plain value again after a refusal.
 */
import { warnOnce } from "../../env/warn-once.ts";
import type { Credentials, LoginSource } from "../peers.ts";

type Name = keyof Credentials;

/** Whether code computes the property, as a getter or a proxy does. */
function isComputed(options: object, name: Name): boolean {
  for (let own: object | null = options; own !== null; own = Object.getPrototypeOf(own)) {
    const descriptor = Object.getOwnPropertyDescriptor(own, name);
    if (descriptor !== undefined) return descriptor.get !== undefined;
  }
  return Reflect.get(options, name) !== undefined;
}

export class Login implements LoginSource {
  readonly #read: (name: Name) => string | undefined;
  readonly #computed: readonly Name[];
  #copy: Credentials;

  /** `read` gives a value as it is now, from a URL or from `options`. */
  constructor(options: object, read: (name: Name) => string | undefined) {
    const names: readonly Name[] = ["username", "password"];
    this.#read = read;
    this.#computed = names.filter((name) => isComputed(options, name));
    this.#copy = this.#readAll(names.filter((name) => !this.#computed.includes(name)));
  }

  #readAll(names: readonly Name[]): Credentials {
    return Object.fromEntries(names.map((name) => [name, this.#read(name)]));
  }

  current(): Credentials {
    return { ...this.#copy, ...this.#readAll(this.#computed) };
  }

  after(refused: Credentials): Credentials | null {
    const plain = Object.keys(this.#copy) as Name[];
    const fresh = { ...refused, ...this.#readAll(plain) };
    return plain.some((name) => fresh[name] !== refused[name]) ? fresh : null;
  }

  accept(fresh: Credentials): void {
    const plain = Object.keys(this.#copy) as Name[];
    const [before, now] = [this.#copy, fresh].map(({ username }) => username ?? "default");
    if (plain.includes("username") && before !== now)
      warnOnce(
        `zerohop/client was refused as user ${before}, and is now ${now}, as its options say`,
      );
    this.#copy = Object.fromEntries(plain.map((name) => [name, fresh[name]]));
  }
}
