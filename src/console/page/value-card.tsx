/** One key's value, a page at a time, and the changes that a console which may write offers. */
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { jsonValue, showsJson } from "../json-text.ts";
import {
  type Api,
  JSON_TYPE,
  type Key,
  type KeyChange,
  type OwnEdit,
  type Place,
} from "../picture.ts";
import { Form } from "./action.tsx";
import { AddForm } from "./add-form.tsx";
import { JsonTree, type Tree, type TreeMemory } from "./json-tree.tsx";
import { KeyTools } from "./key-tools.tsx";
import type { OpenKey } from "./open-key.ts";
import { Button, Card, DraftInput } from "./parts.tsx";
import { post, type Seen, usePages } from "./requests.ts";
import { useRows } from "./rows.ts";
import { SeriesDrawing } from "./series-chart.tsx";
import { dateText } from "./series-text.ts";
import { exactExpiry, msLeft } from "./time-to-live.ts";
import { go, useUrl } from "./url-state.ts";
import { ItemTest, StreamGroups } from "./value-extras.tsx";
import { ValueRow } from "./value-row.tsx";

/** `changed` is told of every write and refresh. Each of the `deletions` may have hit the key. */
type Props = OpenKey & { seen: Seen; changed(): void; deletions?: number };
type Change = (change: KeyChange) => Promise<void>;
type Page = Api["value"][1];

/** A search goes on by itself until it has found this many rows. */
const ROWS_WANTED = 100;
/** Timers overflow at 24 days, and a key whose expiry is renewed must not load without pause. */
const [RELOAD_MS_MIN, RELOAD_MS_MAX] = [500, 86_400_000];
/** By type: the names of its own order and of the reverse. */
const ORDERS: Readonly<Record<string, readonly [string, string]>> = {
  list: ["from the head", "from the tail"],
  stream: ["oldest first", "newest first"],
  array: ["lowest index first", "highest index first"],
  zset: ["lowest score first", "highest score first"],
};

function RowSearch({ first, options, setOptions }: Props & { first: Page }) {
  const orders = ORDERS[first.type];
  return (
    <Form class="ask" onSend={(field) => setOptions({ ...options, sought: field("sought") })}>
      <DraftInput
        name="sought"
        label="Search within the key"
        placeholder="Text in a name or value"
        value={options.sought}
      />
      <button type="submit" class="button">
        Search
      </button>
      {orders && (
        <select
          aria-label="Order"
          value={first.isReversed ? "reverse" : "forward"}
          onChange={({ currentTarget }) =>
            setOptions({ ...options, order: currentTarget.value as "forward" | "reverse" })
          }
        >
          <option value="forward">{orders[0]}</option>
          <option value="reverse">{orders[1]}</option>
        </select>
      )}
    </Form>
  );
}

function Facts({ facts }: { facts: readonly (readonly string[])[] }) {
  return (
    <dl class="key-facts">
      {facts.map(([name, value], n) => (
        <div key={n}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

function noteOf(page: Page, i: number): string {
  if (page.type === "TSDB-TYPE") return dateText(Number(page.rows[i]![0]));
  const ms = msLeft(page, page.ttlsMs?.[i] ?? -1);
  if (ms === Infinity) return page.notes?.[i] ?? "";
  return exactExpiry(ms);
}

/** Calls `reload` when the key or one of its fields expires. */
function useExpiry(pages: readonly Page[], reload: () => void): void {
  useEffect(() => {
    const left = pages.flatMap((page) =>
      [page.ttlMs, ...(page.ttlsMs ?? [])].map((ttlMs) => msLeft(page, ttlMs)),
    );
    const ms = left.reduce((a, b) => Math.min(a, b), RELOAD_MS_MAX);
    const timer = setTimeout(reload, Math.max(RELOAD_MS_MIN, ms));
    return () => clearTimeout(timer);
  }, [pages]);
}

/** Drafts outlast the key, so their forms go on from the last page that had it. */
function useLastAlive(page: Page | null): Page | null {
  const last = useRef(page);
  if (page?.type !== "none") last.current = page;
  return last.current;
}

function Rows(props: { place: Place; pages: readonly Page[]; change: Change | null }) {
  const { pages, ...rest } = props;
  const indents = useUrl("indent") !== "";
  const hasJson = useMemo(
    () =>
      pages.some(({ rows }) =>
        rows.flat().some((text) => showsJson(text) || /^[[{].*…$/s.test(text)),
      ),
    [pages],
  );
  const [rows, drafts] = useRows(pages);
  const [edits] = useState<OwnEdit[]>([]);
  return (
    <>
      {hasJson && (
        <label class="switch">
          <input
            type="checkbox"
            checked={indents}
            onChange={() => go({ indent: indents ? "" : "1" })}
          />
          Indent JSON
        </label>
      )}
      {rows.map(({ i, isGone, key, page, unique }) => (
        <ValueRow
          key={key}
          isFollowed={unique !== null && !isGone}
          isGone={isGone}
          onDraft={(isOpen) => void (isOpen ? drafts.add(key) : drafts.delete(key))}
          {...rest}
          edits={edits}
          indents={indents}
          row={page.rows[i]!}
          note={noteOf(page, i)}
          type={page.type}
          part={page.parts[i]!}
          binary={page.binaries?.[i] ?? null}
          handle={page.handles?.[i] ?? null}
        />
      ))}
    </>
  );
}

function Value(props: Props & Pick<Tree, "memory"> & { chosen: Key }) {
  const { changed, choose, chosen: of, seen, options } = props;
  const { database = 0, id, node } = of;
  const place = { database, id, node };
  const [version, setVersion] = useState(0);
  const { pages, error, more } = usePages(
    (cursor) => post("value", { ...place, ...options, cursor }),
    options,
    version + (props.deletions ?? 0),
  );
  const change: Change = async (what) => {
    const renamed = await post("change", { ...place, ...what });
    if (what.kind === "delete" || what.kind === "rename") choose(renamed);
    else setVersion((old) => old + 1);
    changed();
  };
  useExpiry(pages, () => setVersion((old) => old + 1));
  // The tools stay while other rows are loaded, so that they keep the focus.
  const [first, setFirst] = useState<Page | null>(null);
  if (pages[0] !== undefined && pages[0] !== first) setFirst(pages[0]);
  const isGone = first?.type === "none";
  const last = useLastAlive(first);
  const found = pages.reduce((sum, { rows }) => sum + rows.length, 0);
  useEffect(() => void (options.sought && found < ROWS_WANTED && !error && more?.()), [pages]);
  const isShownAtOnce = first?.type === "string" && Boolean(first.handles?.[0]);
  const tree: Tree = {
    memory: props.memory,
    version: last,
    isGone,
    load: (steps, cursor) => post("document", { ...place, steps, cursor }),
    change: seen.mayWrite ? change : null,
  };
  const root = useMemo(
    () => (last?.type === JSON_TYPE ? (last.root ?? jsonValue(last.rows[0]![0]!)) : null),
    [last],
  );
  return (
    <>
      <pre class="sunk">{first?.name ?? of.name}</pre>
      <p class="missing">
        {error || first?.what} ·{" "}
        {seen.nodes.find((each) => each.id === (first?.node ?? node))?.name}
        {!seen.mayWrite && first && !isGone && ` · ${exactExpiry(msLeft(first, first.ttlMs))}`}
      </p>
      {seen.mayWrite && first && !isGone && <KeyTools change={change} page={first} />}
      {seen.mayWrite && last && (
        <AddForm
          type={last.type}
          isGone={isGone}
          add={(part) => change({ kind: "add", ...part })}
        />
      )}
      {first?.facts && <Facts facts={first.facts} />}
      {first?.test && <ItemTest place={place} label={first.test} />}
      {first?.chart?.points[0] && <SeriesDrawing chart={first.chart} />}
      {first?.type === "stream" && <StreamGroups key={version} place={place} />}
      {first?.isReversed !== undefined && <RowSearch {...props} first={first} />}
      {root ? (
        <JsonTree tree={tree} root={root} />
      ) : (
        <Rows place={place} pages={pages} change={seen.mayWrite ? change : null} />
      )}
      {options.sought && !error && pages.length > 0 && found === 0 && (
        <p class="missing">{more ? "Looking…" : "Nothing has this text."}</p>
      )}
      {more && !isShownAtOnce && <Button onClick={more}>More</Button>}
    </>
  );
}

/** Each new object in `chosen` loads the value again. */
export function ValueCard({ chosen, ...rest }: Props) {
  const [counter] = useState({ loads: 0 });
  const [refreshes, setRefreshes] = useState(0);
  const loads = useMemo(() => ++counter.loads, [chosen, refreshes]);
  const memory = useMemo(
    (): TreeMemory => ({ folds: new Map(), shown: new Map() }),
    [chosen?.database, chosen?.id],
  );
  const refresh = (): void => {
    setRefreshes(refreshes + 1);
    rest.changed();
  };
  return (
    <Card title="Value" tools={chosen && <Button onClick={refresh}>Refresh</Button>}>
      {chosen ? (
        <Value key={loads} {...rest} chosen={chosen} memory={memory} />
      ) : (
        <p class="soft">Choose a key.</p>
      )}
    </Card>
  );
}
