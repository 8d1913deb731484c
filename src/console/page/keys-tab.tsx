/** Prefixes, keys and one value, each a page at a time. */
import { useEffect, useState } from "preact/hooks";
import { counted, grouped, sum } from "../../tool/wording.ts";
import { type KeyFilter, TYPE_NAMES } from "../picture.ts";
import { Form } from "./action.tsx";
import { AddForm, type Addition } from "./add-form.tsx";
import { BulkDelete } from "./bulk-delete.tsx";
import type { Deletion } from "./deletion.tsx";
import { type Choice, deniedText, distinctKeys, KeyTable, useValueInView } from "./key-table.tsx";
import { filterKeys, opening, useOpenKey } from "./open-key.ts";
import { Button, Card, Name, seenShare, Unanswered } from "./parts.tsx";
import { post, type Seen, usePages } from "./requests.ts";
import { go, useUrl } from "./url-state.ts";
import { ValueCard } from "./value-card.tsx";

/** A search goes on by itself until it has found this many keys. */
const KEYS_WANTED = 100;
/** "user:2" comes before "user:10". */
const ORDER = new Intl.Collator("en", { numeric: true });

/** A new `version` loads as many pages again. */
function KeyList({ filter, version, ...choice }: Choice & { filter: KeyFilter; version: number }) {
  const { pages, error, more } = usePages(
    (cursor) => post("keys", { ...filter, cursor }),
    null,
    version,
  );
  const keys = distinctKeys(pages).sort((a, b) => ORDER.compare(a.name, b.name));
  const pagesWanted = Number(useUrl("pages"));
  useEffect(() => {
    if ((keys.length < KEYS_WANTED || pages.length < pagesWanted) && !error) more?.();
  }, [pages]);
  const lookFurther = (): void => {
    go({ pages: String(pages.length + 1) }, true);
    more!();
  };
  const isWord = !/[*?[]/.test(filter.pattern);
  return (
    <>
      <Unanswered seen={choice.seen} what="keys" />
      <p class="missing">
        {error ||
          (pages.length === 0
            ? "Looking…"
            : `${counted(keys.length, "key")}${more ? " so far. " : "."}`)}
        {deniedText(pages)}
        {isWord && pages.length > 0 && keys.length === 0 && ` Try ${filter.pattern}*`}
        {more && <Button onClick={lookFurther}>Look further</Button>}
      </p>
      <KeyTable {...choice} database={filter.database ?? 0} keys={keys} />
    </>
  );
}

function DatabaseChoice({ database, seen }: { database: number; seen: Seen }) {
  const version = sum(seen.nodes, ({ keys }) => keys ?? 0);
  const least = seen.isScattered || seen.silent.length > 0 ? "≥ " : "";
  const [sizes, setSizes] = useState<readonly number[]>([]);
  useEffect(() => void post("databases", {}).then(setSizes, () => {}), [version]);
  if (sizes.length < 2) return null;
  return (
    <select
      aria-label="Database"
      value={database}
      onChange={(event) => filterKeys({ db: event.currentTarget.value, ...opening("key", null) })}
    >
      {sizes.map((keys, n) => (
        <option key={n} value={n}>
          {`database ${n}${keys > 0 ? ` (${least}${grouped(keys)})` : ""}`}
        </option>
      ))}
    </select>
  );
}

function TypeChoice({ type }: { type: string }) {
  return (
    <select
      aria-label="Kind of key"
      value={type}
      onChange={(event) => filterKeys({ type: event.currentTarget.value })}
    >
      {[["", "all types"], ...TYPE_NAMES].map(([value, name]) => (
        <option key={value} value={value}>
          {name}
        </option>
      ))}
    </select>
  );
}

/** The running sample covers database 0. Another one is read when it is chosen or searched. */
function Prefixes({
  database,
  searches,
  seen,
  pattern,
}: {
  database: number;
  searches: number;
  seen: Seen;
  pattern: string;
}) {
  const sampled = { lines: seen.keys.prefixes, hint: seenShare(seen), next: null };
  const { error, pages } = usePages(
    async () => (database === 0 ? sampled : post("prefixes", { database })),
    `${database} ${searches}`,
  );
  const { hint = "", lines = [] } = database === 0 ? sampled : (pages[0] ?? {});
  return (
    <Card title="Prefixes" hint={hint} missing={error || seen.missing.keys}>
      {[{ name: "all keys", pattern: "*", figure: "", exact: "" }, ...lines].map((line) => (
        <button
          key={line.name}
          type="button"
          class="prefix"
          aria-current={line.pattern === pattern}
          onClick={() => filterKeys({ pattern: line.pattern })}
        >
          <Name name={line.name} />
          <small title={line.exact}>{line.figure}</small>
        </button>
      ))}
    </Card>
  );
}

export function KeysTab({
  seen,
  database,
  deletion,
}: {
  seen: Seen;
  database: number;
  deletion: Deletion;
}) {
  const [pattern, type] = [useUrl("pattern") || "*", useUrl("type")];
  const filter = { pattern, type, database };
  const listKey = `${database} ${type} ${pattern}`;
  const open = useOpenKey("key", database);
  const { choose, chosen } = open;
  const [changes, setChanges] = useState(0);
  const searches = changes + deletion.ended;
  const changed = (): void => setChanges((old) => old + 1);
  /** The text in the box. Deleting waits until the list shows what it matches. */
  const [typed, setTyped] = useState(pattern);
  useEffect(() => setTyped(pattern), [pattern]);
  const search = (): void => {
    if (typed !== pattern) filterKeys({ pattern: typed });
    changed();
  };
  const create = async (addition: Addition): Promise<void> => {
    choose(await post("create", { ...addition, database }));
    changed();
  };
  const main = useValueInView(chosen);
  return (
    <main class="browser" ref={main}>
      <Prefixes {...{ database, pattern, searches, seen }} />
      <Card title="Keys">
        <Form class="ask" onSend={search}>
          <input
            name="pattern"
            value={typed}
            onInput={(event) => setTyped(event.currentTarget.value)}
            aria-label="Pattern"
            placeholder="A key, or a pattern such as user:*"
          />
          <button type="submit" class="button">
            Find
          </button>
        </Form>
        <p class="ask">
          <DatabaseChoice database={database} seen={seen} />
          <TypeChoice type={type} />
        </p>
        {seen.mayWrite && (
          <div class="actions">
            <AddForm type={null} add={create} />
            <BulkDelete
              key={listKey}
              seen={seen}
              filter={filter}
              isShown={(typed || "*") === pattern}
              deletion={deletion}
            />
          </div>
        )}
        <KeyList
          key={`${listKey} ${seen.silent}`}
          version={searches}
          seen={seen}
          filter={filter}
          chosen={chosen}
          choose={choose}
        />
      </Card>
      <ValueCard {...open} seen={seen} changed={changed} deletions={deletion.ended} />
    </main>
  );
}
