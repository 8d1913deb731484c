/** Keys that open as values. */
import { useEffect, useRef } from "preact/hooks";
import { size } from "../../tool/wording.ts";
import { visibleLine } from "../escapes.ts";
import { type Key, type KeyPage, typeName } from "../picture.ts";
import { Table, tint } from "./parts.tsx";
import type { Seen } from "./requests.ts";
import { expiryText, msLeft } from "./time-to-live.ts";

export type Choice = {
  seen: Seen;
  chosen: Key | null;
  choose(key: Key, isPassing?: boolean): void;
};

/** A key may turn up on several pages. */
export function distinctKeys(pages: readonly KeyPage[]): KeyPage["keys"][number][] {
  return [...new Map(pages.flatMap((page) => page.keys).map((key) => [key.id, key])).values()];
}

/** For a tab whose last card has the value. On a narrow screen that is below the list. */
export function useValueInView(chosen: Key | null) {
  const main = useRef<HTMLElement>(null);
  useEffect(() => {
    const card = main.current!.lastElementChild!;
    if (chosen !== null && card.getBoundingClientRect().top > innerHeight / 2)
      card.scrollIntoView();
  }, [chosen]);
  return main;
}

export function KeyTable({ seen, keys, chosen, choose }: Choice & Pick<KeyPage, "keys">) {
  // The list is one stop of the Tab key, and the arrows move within it.
  const stop = keys.find(({ id }) => id === chosen?.id) ?? keys[0];
  const press = (event: KeyboardEvent, from: number): void => {
    const to = { ArrowUp: from - 1, ArrowDown: from + 1, Home: 0, End: keys.length - 1 }[event.key];
    if (to === undefined || keys[to] === undefined) return;
    event.preventDefault();
    (event.target as Element).closest("tbody")!.querySelectorAll("button")[to]!.focus();
    choose({ ...keys[to] }, chosen !== null);
  };
  return (
    <Table class="keys" heads={{ Key: "", Type: "wide", Expires: "n wide", Size: "n" }}>
      {keys.map((key, n) => (
        <tr
          key={key.id}
          aria-current={key.id === chosen?.id}
          style={tint(seen.nodes.find(({ id }) => id === key.node)?.hue)}
        >
          <td class="fill">
            <button
              type="button"
              class="name"
              tabIndex={key === stop ? 0 : -1}
              onClick={() => choose({ ...key })}
              onKeyDown={(event) => press(event, n)}
            >
              <i class="hue" />
              <code class="cut">{key.name}</code>
            </button>
            {key.fields?.map(([name, text]) => (
              <small key={name} class="field cut">
                <b>{visibleLine(name)}</b> {text}
              </small>
            ))}
          </td>
          <td class="soft wide">{typeName(key.type)}</td>
          <td class="n soft wide">{expiryText(msLeft(key, key.ttlMs))}</td>
          <td class="n">{size(key.bytes)}</td>
        </tr>
      ))}
    </Table>
  );
}
