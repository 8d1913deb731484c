/** One key's value, a page at a time, and the changes that a console which may write offers. */
import { useEffect, useMemo, useState } from "preact/hooks";
import { type Api, JSON_TYPE, type Key, type KeyChange, type Place } from "../picture.ts";
import { AddForm } from "./add-form.tsx";
import { ConfirmedButton } from "./confirmation.tsx";
import { jsonValue } from "./json-text.ts";
import { JsonTree, type Tree, type TreeMemory } from "./json-tree.tsx";
import { Button, Card, Form, useFocus } from "./parts.tsx";
import { post, type Seen, usePages } from "./requests.ts";
import { SeriesDrawing } from "./series-chart.tsx";
import { dateText } from "./series-text.ts";
import { ItemTest, StreamGroups } from "./value-extras.tsx";
import { ValueRow } from "./value-row.tsx";

/** `changed` gets the key to show from now on. */
type Props = { seen: Seen; of: Key; changed(key: Key | null): void };
type Change = (change: KeyChange) => void;
type Page = Api["value"][1];
/** Which rows the visitor wants. */
type PageOptions = Pick<Api["value"][0], "order" | "sought">;

/** A search goes on by itself until it has found this many rows. */
const ROWS_WANTED = 100;
/** By type: the names of its own order and of the reverse. */
const ORDERS: Readonly<Record<string, readonly [string, string]>> = {
  list: ["from the head", "from the tail"],
  stream: ["oldest first", "newest first"],
  array: ["lowest index first", "highest index first"],
  zset: ["lowest score first", "highest score first"],
};

/** Empty if the name is shown cut or with escapes, or if an input would drop its line breaks. */
function editableName(name: string, id: string): string {
  const isExact = btoa(String.fromCharCode(...new TextEncoder().encode(name))) === id;
  return isExact && !/[\r\n]/.test(name) ? name : "";
}

function Renaming(props: { change: Change; name: string; close(): void }) {
  const input = useFocus<HTMLInputElement>();
  return (
    <Form class="ask" onSend={(field) => props.change({ kind: "rename", name: field("name") })}>
      <input ref={input} name="name" aria-label="New name" defaultValue={props.name} required />
      <button type="submit" class="button">
        Rename
      </button>
      <Button onClick={props.close}>Cancel</Button>
    </Form>
  );
}

function KeyTools({ change, name, ttlMs }: { change: Change; name: string; ttlMs: number }) {
  const [isRenaming, setRenaming] = useState(false);
  if (isRenaming) return <Renaming change={change} name={name} close={() => setRenaming(false)} />;
  return (
    <Form class="ask" onSend={(field) => change({ kind: "expire", seconds: field("seconds") })}>
      <input
        name="seconds"
        aria-label="Seconds to live"
        placeholder="Seconds; empty for never"
        defaultValue={ttlMs > 0 ? String(Math.ceil(ttlMs / 1000)) : ""}
      />
      <button type="submit" class="button">
        Set expiry
      </button>
      <Button onClick={() => setRenaming(true)}>Rename…</Button>
      <ConfirmedButton label="Delete" onConfirm={() => change({ kind: "delete" })} />
    </Form>
  );
}

function RowSearch({
  first,
  options,
  setOptions,
}: {
  first: Page;
  options: PageOptions;
  setOptions(options: PageOptions): void;
}) {
  const orders = ORDERS[first.type];
  return (
    <Form class="ask" onSend={(field) => setOptions({ ...options, sought: field("sought") })}>
      <input
        name="sought"
        aria-label="Search within the key"
        placeholder="Text in a name or value"
        defaultValue={options.sought}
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

function Rows(props: { place: Place; pages: readonly Page[]; change: Change | null }) {
  const { pages, ...rest } = props;
  return (
    <>
      {pages.flatMap(({ binaries, handles, notes, parts, rows, type }, n) =>
        rows.map((row, i) => (
          <ValueRow
            key={`${n} ${i}`}
            {...rest}
            row={row}
            note={type === "TSDB-TYPE" ? dateText(Number(row[0])) : (notes?.[i] ?? "")}
            isEntry={type === "stream"}
            part={parts[i]!}
            binary={binaries?.[i] ?? null}
            handle={handles?.[i] ?? null}
          />
        )),
      )}
    </>
  );
}

function Value(
  props: Props &
    Pick<Tree, "memory"> & { options: PageOptions; setOptions(options: PageOptions): void },
) {
  const { changed, of, seen, options } = props;
  const { database = 0, id, node } = of;
  const place = { database, id, node };
  const { pages, error, more } = usePages(
    (cursor) => post("value", { ...place, ...options, cursor }),
    options,
  );
  const [refusal, setRefusal] = useState("");
  const send = async (what: KeyChange): Promise<void> => {
    const renamed = await post("change", { ...place, ...what });
    changed(what.kind === "delete" ? null : { ...of, ...renamed });
  };
  const change: Change = (what) => void send(what).catch(({ message }) => setRefusal(message));
  // The tools stay while other rows are loaded, so that they keep the focus.
  const [first, setFirst] = useState<Page | null>(null);
  if (pages[0] !== undefined && pages[0] !== first) setFirst(pages[0]);
  const found = pages.reduce((sum, { rows }) => sum + rows.length, 0);
  useEffect(() => void (options.sought && found < ROWS_WANTED && more?.()), [pages]);
  const isShownAtOnce = first?.type === "string" && Boolean(first.handles?.[0]);
  const tree: Tree = {
    memory: props.memory,
    load: (steps, cursor) => post("document", { ...place, steps, cursor }),
    change: seen.mayWrite ? send : null,
  };
  const root = useMemo(
    () => (first?.type === JSON_TYPE ? (first.root ?? jsonValue(first.rows[0]![0]!)) : null),
    [first],
  );
  return (
    <>
      <pre class="sunk">{first?.name ?? of.name}</pre>
      <p class="missing">
        {error || first?.what} ·{" "}
        {seen.nodes.find((each) => each.id === (first?.node ?? node))?.name}
      </p>
      {seen.mayWrite && first && first.type !== "none" && (
        <>
          <KeyTools change={change} name={editableName(first.name, id)} ttlMs={first.ttlMs} />
          <AddForm type={first.type} add={(part) => send({ kind: "add", ...part })} />
        </>
      )}
      {refusal && <p role="alert">{refusal}</p>}
      {first?.facts && <Facts facts={first.facts} />}
      {first?.test && <ItemTest place={place} label={first.test} />}
      {first?.chart?.points[0] && <SeriesDrawing chart={first.chart} />}
      {first?.type === "stream" && <StreamGroups place={place} />}
      {first?.isReversed !== undefined && <RowSearch {...props} first={first} />}
      {root ? (
        <JsonTree tree={tree} root={root} />
      ) : (
        <Rows place={place} pages={pages} change={seen.mayWrite ? change : null} />
      )}
      {options.sought && pages.length > 0 && found === 0 && (
        <p class="missing">{more ? "Looking…" : "Nothing has this text."}</p>
      )}
      {more && !isShownAtOnce && <Button onClick={more}>More</Button>}
    </>
  );
}

/** The state that outlives a reload of the key. */
function OpenKey({ loads, ...props }: Props & { loads: number }) {
  const [options, setOptions] = useState<PageOptions>({ order: "usual", sought: "" });
  const [memory] = useState((): TreeMemory => ({ folds: new Map(), shown: new Map() }));
  return <Value key={loads} {...props} memory={memory} options={options} setOptions={setOptions} />;
}

/** Each new object in `of` loads the value again. */
export function ValueCard({ of, ...rest }: Omit<Props, "of"> & { of: Key | null }) {
  const [counter] = useState({ loads: 0 });
  const [refreshes, setRefreshes] = useState(0);
  const loads = useMemo(() => ++counter.loads, [of, refreshes]);
  const refresh = of && <Button onClick={() => setRefreshes(refreshes + 1)}>Refresh</Button>;
  return (
    <Card title="Value" tools={refresh}>
      {of ? (
        <OpenKey key={`${of.database} ${of.id}`} {...rest} of={of} loads={loads} />
      ) : (
        <p class="soft">Choose a key.</p>
      )}
    </Card>
  );
}
