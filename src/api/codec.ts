/** A typed method is one command: an encoder of its arguments and a decoder of its reply. */
import type { ReplyDecoder } from "./reply-decoder.ts";
import type { Word } from "./words.ts";

export type Codec<Args extends unknown[], Result> = {
  readonly command: string;
  /** If true, `decode` gets the reply's strings as Buffers. */
  readonly asBuffers: boolean;
  /** Returns the words after the command's name. Throws a TypeError for wrong options. */
  readonly encode: (...args: Args) => readonly Word[];
  /** Takes the RESP3 reply, with Maps for maps. */
  readonly decode: (reply: never, args: readonly unknown[]) => Result;
  /** Whether `decode` and `read` look at the arguments. */
  readonly needsArgs: boolean;
  /** Like `decode`, straight from the bytes of a reply that is no error. */
  readonly read: (decoder: ReplyDecoder, args: readonly unknown[]) => Result;
};

/**
 * Lists a method's overloads, up to three, because TypeScript cannot map them otherwise. As
 * methods, they can be replaced by a mock that takes fewer kinds of arguments.
 */
export type Overloads<A extends unknown[], R, B extends unknown[], S, C extends unknown[], T> = {
  method(...args: A): R;
  method(...args: B): S;
  method(...args: C): T;
}["method"];

type ResultOf<Method> =
  Method extends Overloads<never, infer R, never, infer S, never, infer T> ? R | S | T : never;

/** A codec for each method of an interface, except its iterators. */
export type Codecs<Methods> = {
  readonly [Name in Exclude<keyof Methods, `${string}Iterator`>]: Codec<
    Methods[Name] extends (...args: infer Args) => unknown ? Args : never,
    ResultOf<Methods[Name]>
  >;
};

function codecOf<Args extends unknown[], Result>(
  command: string,
  asBuffers: boolean,
  encode: Codec<Args, Result>["encode"],
  decode: Codec<Args, Result>["decode"],
): Codec<Args, Result> {
  const read = (decoder: ReplyDecoder, args: readonly unknown[]): Result =>
    decode(decoder.value(asBuffers) as never, args);
  return { command, asBuffers, encode, decode, needsArgs: decode.length > 1, read };
}

/** A method that returns text. Without `decode` it returns the reply as it is. */
export function asText<Args extends unknown[], Result>(
  command: string,
  encode: NoInfer<Codec<Args, Result>["encode"]>,
  decode: NoInfer<Codec<Args, Result>["decode"]> = (reply) => reply,
): Codec<Args, Result> {
  return codecOf(command, false, encode, decode);
}

/** Like `asText`, for a method that returns Buffers. */
export function asBytes<Args extends unknown[], Result>(
  command: string,
  encode: NoInfer<Codec<Args, Result>["encode"]>,
  decode: NoInfer<Codec<Args, Result>["decode"]> = (reply) => reply,
): Codec<Args, Result> {
  return codecOf(command, true, encode, decode);
}

export function isOne(reply: number): boolean {
  return reply === 1;
}
