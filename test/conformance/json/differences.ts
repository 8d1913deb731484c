import { bulk, error, integer, NIL } from "../../../src/commands/test-store.ts";
import { nested } from "./inputs.ts";

function badBracket(position: number): string {
  return error(
    `Error occurred at position ${position}, expected a string, an index, a slice, '*' or a filter`,
  );
}

const matching = (pattern: string): string => `JSON.GET k $.i[?(@.s=~"${pattern}")].p`;
const TOO_DEEP = error("ERR recursion limit exceeded");
const NO_FORMAT = error("ERR FORMAT argument is not supported");

/** Where we differ from Redis on purpose: a call, and our reply or, after OK, our document. */
export const DIFFERENCES: ReadonlyMap<string, string> = new Map([
  // Redis packs these arrays into narrow floats, and then prints fewer digits.
  ["JSON.SET k $ [0.10000000149011612]", bulk("[0.10000000149011612]")],
  ["JSON.SET k $ [0.333251953125]", bulk("[0.333251953125]")],
  // Its filters find nothing when they compare a packed array's elements with another path.
  ["JSON.GET k $.l[?(@==$.n)]", bulk("[2]")],
  ["JSON.GET k $.i[?(@.p==$.l[*])].s", bulk('["pen","pad"]')],
  // Its patterns never match if they have a backslash.
  [matching("^\\\\w{3}$"), bulk("[1,2]")],
  [matching("\\\\s\\\\w$"), bulk("[2.5]")],
  [matching("\\\\b\xc3\xa9"), bulk("[2.5]")],
  [matching("\\\\p{Lu}"), bulk("[2.5]")],
  [matching("\\\\x70"), bulk("[1,2]")],
  // It fails after the change, counts a value twice, or sends an event without a change.
  ["JSON.CLEAR k $..*", integer(10)],
  ['JSON.CLEAR k $["i","i","a","a","s","s","b","b"]', integer(2)],
  ["JSON.ARRPOP k .e", NIL],
  // It passes over these mistakes in silence.
  ["JSON.GET k $.i $[", badBracket(2)],
  ["JSON.GET k .i .[", badBracket(3)],
  ["JSON.MGET k $[", badBracket(2)],
  ["JSON.TYPE k .[", badBracket(3)],
  [`JSON.SET k $.i ${nested(127)}`, TOO_DEEP],
  [`JSON.SET k $.n ${nested(127)}`, TOO_DEEP],
  [`JSON.MERGE k $.i ${nested(127)}`, TOO_DEEP],
  // An undocumented option.
  ["JSON.GET k FORMAT STRING $.a", NO_FORMAT],
  ["JSON.GET k FORMAT x", NO_FORMAT],
  // The same error in other words.
  ["JSON.SET k $ [1e9] FPHA FP16", error("value out of range for F16")],
  ["JSON.SET k $ [1e39] FPHA FP32", error("value out of range for F32")],
  ["JSON.DEBUG MEMORY", error("ERR wrong number of arguments for 'json.debug|memory' command")],
]);
