/** Keys that open as values. */
import { useEffect, useRef, useState } from "preact/hooks";
import { counted, size, sum } from "../../tool/wording.ts";
import { visibleLine } from "../escapes.ts";
import { type Key, type KeyPage, typeName } from "../picture.ts";
import { Name, Rounded, Table, tint } from "./parts.tsx";
import { post, type Seen } from "./requests.ts";
import { expiryText, msLeft } from "./time-to-live.ts";

/** What PTTL answers for a key that does not exist. */
const GONE = -2;
const EXPIRIES_MAX = 200;
const ASKING_GAP_MS = 500;

export type Choice = {
  seen: Seen;
  chosen: Key | null;
  choose(key: Key, isPassing?: boolean): void;
};

/** A key may turn up on several pages. */
export function distinctKeys(pages: readonly KeyPage[]): KeyPage["keys"][number][] {
  return [...new Map(pages.flatMap((page) => page.keys).map((key) => [key.id, key])).values()];
}

export function deniedText(pages: readonly KeyPage[]): string {
  const denied = sum(pages, (page) => page.denied);
  return denied === 0 ? "" : ` This user is not permitted to see ${counted(denied, "other key")}. `;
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

type Listed = KeyPage["keys"][number];

/** An expiry may have been renewed. So when its time is up, the server is asked again. */
function useExpiries(keys: readonly Listed[], database: number): (key: Listed) => string {
  const [answers] = useState(() => new WeakMap<Listed, { readonly ttlMs: number }>());
  const [, setAnswered] = useState(0);
  const isAsking = useRef(false);
  const latest = (key: Listed) => answers.get(key) ?? key;
  const isDue = (key: Listed): boolean => msLeft(latest(key), latest(key).ttlMs) <= 0;
  // The page is drawn anew with each picture.
  useEffect(() => {
    const due = keys.filter(isDue).slice(0, EXPIRIES_MAX);
    if (due.length === 0 || isAsking.current) return;
    isAsking.current = true;
    post("expiries", { database, ids: due.map(({ id }) => id) })
      .then((ttlsMs) => {
        for (const [n, key] of due.entries()) answers.set(key, { ttlMs: ttlsMs[n]! });
        setAnswered((old) => old + 1);
      })
      .catch(() => {})
      .finally(() => setTimeout(() => void (isAsking.current = false), ASKING_GAP_MS));
  });
  return (key) => {
    if (latest(key).ttlMs === GONE) return "expired";
    return isDue(key) ? "unknown" : expiryText(msLeft(latest(key), latest(key).ttlMs));
  };
}

export function KeyTable(props: Choice & Pick<KeyPage, "keys"> & { database: number }) {
  const { choose, chosen, keys, seen } = props;
  const expiryOf = useExpiries(keys, props.database);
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
              <Name {...key} />
            </button>
            {key.fields?.map(([name, text]) => (
              <small key={name} class="field cut">
                <b>{visibleLine(name)}</b> {text}
              </small>
            ))}
          </td>
          <td class="soft wide">{typeName(key.type)}</td>
          <td class="n soft wide">{expiryOf(key)}</td>
          <td class="n">
            <Rounded value={key.bytes} word={size} />
          </td>
        </tr>
      ))}
    </Table>
  );
}
