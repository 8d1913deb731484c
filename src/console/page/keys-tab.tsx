/** Prefixes, keys and one value, each a page at a time. */
import { useEffect, useState } from "preact/hooks";
import { counted } from "../../tool/wording.ts";
import type { Key } from "../picture.ts";
import { AddForm, type Addition } from "./add-form.tsx";
import { type Choice, distinctKeys, KeyTable, useValueInView } from "./key-table.tsx";
import { Button, Card, Form, type Panel, seenShare } from "./parts.tsx";
import { post, usePages } from "./requests.ts";
import { ValueCard } from "./value-card.tsx";

/** A search goes on by itself until it has found this many keys. */
const KEYS_WANTED = 100;
/** "user:2" comes before "user:10". */
const ORDER = new Intl.Collator("en", { numeric: true });

function KeyList({ pattern, ...choice }: Choice & { pattern: string }) {
  const { pages, error, more } = usePages((cursor) => post("keys", { pattern, cursor }));
  const keys = distinctKeys(pages).sort((a, b) => ORDER.compare(a.name, b.name));
  useEffect(() => {
    if (keys.length < KEYS_WANTED) more?.();
  }, [pages.length]);
  return (
    <>
      <KeyTable {...choice} keys={keys} />
      <p class="missing">
        {error ||
          (pages.length === 0
            ? "Looking…"
            : `${counted(keys.length, "key")}${more ? " so far. " : "."}`)}
        {more && <Button onClick={more}>Look further</Button>}
      </p>
    </>
  );
}

export function KeysTab({ seen, showKeys, pattern }: Panel & { pattern: string }) {
  const [chosen, choose] = useState<Key | null>(null);
  const [searches, setSearches] = useState(0);
  const search = (field: (name: string) => string): void => {
    showKeys(field("pattern"));
    setSearches(searches + 1);
  };
  const changed = (isGone: boolean): void => {
    if (isGone) choose(null);
    setSearches(searches + 1);
  };
  const create = async (addition: Addition): Promise<void> => {
    choose(await post("create", addition));
    changed(false);
  };
  const main = useValueInView(chosen);
  return (
    <main class="browser" ref={main}>
      <Card title="Prefixes" hint={seenShare(seen)} missing={seen.missing.keys}>
        {[{ name: "all keys", pattern: "*", figure: "" }, ...seen.keys.prefixes].map((line) => (
          <button
            key={line.name}
            type="button"
            class="prefix"
            aria-current={line.pattern === pattern}
            onClick={() => showKeys(line.pattern)}
          >
            <code class="cut">{line.name}</code>
            <small>{line.figure}</small>
          </button>
        ))}
      </Card>
      <Card title="Keys" hint="of database 0">
        <Form class="ask" onSend={search}>
          <input
            key={pattern}
            name="pattern"
            defaultValue={pattern}
            aria-label="Pattern"
            placeholder="A key, or a pattern such as user:*"
          />
          <button type="submit" class="button">
            Find
          </button>
        </Form>
        {seen.mayWrite && <AddForm type={null} add={create} />}
        <KeyList
          key={`${searches} ${pattern}`}
          seen={seen}
          pattern={pattern}
          chosen={chosen}
          choose={choose}
        />
      </Card>
      <ValueCard seen={seen} of={chosen} version={searches} changed={changed} />
    </main>
  );
}
