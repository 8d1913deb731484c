/** `help hset`: what the server's COMMAND DOCS says of a command. */
import type { ServerReply } from "../../client/reply-reader.ts";
import { itemsOf, mapOf, stringOf } from "../../client/reply-values.ts";
import type { Caller } from "./caller.ts";

function syntaxOf(argument: ServerReply): string {
  const text = (name: string): string => stringOf(mapOf(argument).get(name));
  const flags = itemsOf(mapOf(argument).get("flags")).map(stringOf);
  const parts = itemsOf(mapOf(argument).get("arguments")).map(syntaxOf);
  const [type, token] = [text("type"), text("token")];
  const isOptional = flags.includes("optional");
  let value = parts.join(type === "oneof" ? " | " : " ") || text("display_text") || text("name");
  if (type === "pure-token") value = "";
  if (type === "oneof" && (!isOptional || token !== "")) value = `<${value}>`;
  const once = `${token} ${value}`.trim();
  const again = flags.includes("multiple_token") ? once : value;
  const whole = flags.includes("multiple") ? `${once} [${again} ...]` : once;
  return isOptional ? `[${whole}]` : whole;
}

export async function commandHelp(caller: Caller, words: readonly string[]): Promise<string> {
  const [, docs] = itemsOf(await caller.call(["COMMAND", "DOCS", words.join("|")]));
  const name = words.join(" ").toUpperCase();
  if (docs === undefined) return `The server has no help for ${name}.\n`;
  const syntax = [name, ...itemsOf(mapOf(docs).get("arguments")).map(syntaxOf)].join(" ");
  const info = ["summary", "since", "group"].map(
    (field) => `${field}: ${stringOf(mapOf(docs).get(field))}`,
  );
  return `\n${[syntax, ...info].map((line) => `  ${line}\n`).join("")}\n`;
}
