/** Prefixes, keys and one value, each a page at a time. */
import { useEffect, useRef, useState } from "preact/hooks";
import { counted, duration, size } from "../../tool/wording.ts";
import { AddForm, type Addition } from "./add-form.tsx";
import { Button, Card, Form, type Panel, seenShare, Table, tint } from "./parts.tsx";
import { post, type Seen, usePages } from "./requests.ts";
import { type Key, Value } from "./value-card.tsx";

/** A search goes on by itself until it has found this many keys. */
const KEYS_WANTED = 100;

function KeyList({
  seen,
  pattern,
  chosen,
  choose,
}: {
  seen: Seen;
  pattern: string;
  chosen: Key | null;
  choose(key: Key): void;
}) {
  const { pages, error, more } = usePages((cursor) => post("keys", { pattern, cursor }));
  const keys = [
    ...new Map(pages.flatMap((page) => page.keys).map((key) => [key.id, key])).values(),
  ];
  useEffect(() => {
    if (keys.length < KEYS_WANTED) more?.();
  }, [pages.length]);
  return (
    <>
      <Table class="keys" heads={{ Key: "", Type: "wide", Expires: "n wide", Size: "n" }}>
        {keys.map((key) => (
          <tr
            key={key.id}
            aria-current={key.id === chosen?.id}
            style={tint(seen.nodes.find(({ id }) => id === key.node)?.hue)}
          >
            <td class="fill">
              <button type="button" class="name" onClick={() => choose(key)}>
                <i class="hue" />
                <code class="cut">{key.name}</code>
              </button>
            </td>
            <td class="soft wide">{key.type}</td>
            <td class="n soft wide">{key.ttlMs < 0 ? "never" : `in ${duration(key.ttlMs)}`}</td>
            <td class="n">{size(key.bytes)}</td>
          </tr>
        ))}
      </Table>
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
  const main = useRef<HTMLElement>(null);
  // On a narrow screen the value is below the list.
  useEffect(() => {
    const card = main.current!.lastElementChild!;
    if (chosen !== null && card.getBoundingClientRect().top > innerHeight / 2)
      card.scrollIntoView();
  }, [chosen]);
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
      <Card title="Value">
        {chosen ? (
          <Value key={`${searches} ${chosen.id}`} seen={seen} of={chosen} changed={changed} />
        ) : (
          <p class="soft">Choose a key.</p>
        )}
      </Card>
    </main>
  );
}
