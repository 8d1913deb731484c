/**
 * Phrases, SLOP and INORDER. An index keeps no positions: the text of a document that has all the
 * words is split again.
 */
import { type Content, termsOfWord } from "./analysis.ts";
import type { Definition } from "./definition.ts";
import { fitsPattern } from "./document.ts";
import type { Intersection, QueryNode } from "./query-tree.ts";
import { wordsOf } from "./terms.ts";

/** Positions between two values, so that no phrase spans them. */
const VALUE_GAP = 100;

export function areClose(node: Intersection, definition: Definition, content: Content): boolean {
  const { inOrder, parts, slop } = node;
  const lists = parts.map((): number[] => []);
  let position = 0;
  for (const field of definition.fields) {
    if (field.type !== "TEXT" || field.flags.has("NOINDEX")) continue;
    for (const text of content.values(field).flat()) {
      if (typeof text !== "string") continue;
      for (const word of wordsOf(text, definition.stopwords)) {
        const terms = termsOfWord(field, word);
        for (let i = 0; i < parts.length; i++)
          if (accepts(parts[i]!, terms, field.bit)) lists[i]!.push(position);
        position++;
      }
      position += VALUE_GAP;
    }
  }
  // Parts without words, such as ranges, have no position.
  const placed = lists.filter((list) => list.length > 0);
  return placed.length < 2 || hasWindow(placed, slop + placed.length - 1, inOrder);
}

function accepts(node: QueryNode, terms: readonly string[], bit: number): boolean {
  if (node.kind === "term") return (node.mask & bit) !== 0 && terms.includes(node.name);
  if (node.kind === "pattern") return (node.mask & bit) !== 0 && fitsPattern(node, terms[0]!);
  if (node.kind === "weight") return accepts(node.part, terms, bit);
  return "parts" in node && node.parts.some((part) => accepts(part, terms, bit));
}

/** Whether one position of each ascending list lies within a span. */
function hasWindow(lists: readonly number[][], span: number, inOrder: boolean): boolean {
  const cursors = lists.map(() => 0);
  const at = (i: number): number => lists[i]![cursors[i]!] ?? Infinity;
  for (;;) {
    let first = 0;
    let end = at(0);
    for (let i = 1; i < lists.length && end < Infinity; i++) {
      while (inOrder && at(i) <= end) cursors[i]!++;
      if (at(i) < at(first)) first = i;
      end = Math.max(end, at(i));
    }
    if (end === Infinity) return false;
    if (end - at(first) <= span) return true;
    cursors[first]!++;
  }
}
