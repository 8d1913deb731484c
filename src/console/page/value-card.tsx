/** One key's value, a page at a time, and the changes that a console which may write offers. */
import { useMemo, useState } from "preact/hooks";
import { type Binary, JSON_TYPE, type Key, type KeyChange } from "../picture.ts";
import { AddForm } from "./add-form.tsx";
import { indented, jsonValue } from "./json-text.ts";
import { JsonTree, type Tree, type TreeMemory } from "./json-tree.tsx";
import { Button, Card, Form } from "./parts.tsx";
import { post, type Seen, usePages } from "./requests.ts";
import { ItemTest, StreamGroups } from "./value-extras.tsx";
import { BinaryValue } from "./vector-value.tsx";

type Props = { seen: Seen; of: Key; changed(isGone: boolean): void };
type Change = (change: KeyChange) => void;

/** `part` is null for a row that cannot be edited. */
function Row(props: {
  row: readonly string[];
  part: string | null;
  binary: Binary | null;
  change: Change;
}) {
  const { row, part, binary, change } = props;
  const [isEditing, setEditing] = useState(false);
  const old = row.at(-1)!;
  if (isEditing && part !== null) {
    return (
      <Form
        class="ask"
        onSend={(field) => change({ kind: "edit", part, old, text: field("text") })}
      >
        <textarea name="text" aria-label="New value" rows={6} defaultValue={old} />
        <button type="submit" class="button">
          Save
        </button>
        <Button onClick={() => setEditing(false)}>Cancel</Button>
      </Form>
    );
  }
  return (
    <div class="value">
      {row.map((text, j) =>
        binary !== null && j === row.length - 1 ? (
          <BinaryValue
            key={j}
            name={j > 0 ? row[0]! : "the value"}
            binary={binary}
            escaped={text}
          />
        ) : (
          <pre key={j}>{indented(text)}</pre>
        ),
      )}
      {part !== null && <Button onClick={() => setEditing(true)}>Edit</Button>}
    </div>
  );
}

function KeyTools({ change, ttlMs }: { change: Change; ttlMs: number }) {
  const [isAsking, setAsking] = useState(false);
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
      {isAsking ? (
        <Button onClick={() => change({ kind: "delete" })}>Delete for good</Button>
      ) : (
        <Button onClick={() => setAsking(true)}>Delete</Button>
      )}
    </Form>
  );
}

function Value(props: Props & Pick<Tree, "memory">) {
  const { seen, changed } = props;
  const { database = 0, id, name, node } = props.of;
  const place = { database, id, node };
  const { pages, error, more } = usePages((cursor) => post("value", { ...place, cursor }));
  const [refusal, setRefusal] = useState("");
  const change: Change = (what) =>
    void post("change", { ...place, ...what }).then(
      () => changed(what.kind === "delete"),
      ({ message }) => setRefusal(message),
    );
  const [first] = pages;
  const parts = pages.flatMap((page) => page.parts);
  const binaries = pages.flatMap((page) => page.binaries ?? page.rows.map(() => null));
  const tree: Tree = {
    memory: props.memory,
    load: (steps, cursor) => post("document", { ...place, steps, cursor }),
    change: seen.mayWrite
      ? (what) => post("change", { ...place, ...what }).then(() => changed(false))
      : null,
  };
  const root = useMemo(
    () => (first?.type === JSON_TYPE ? (first.root ?? jsonValue(first.rows[0]![0]!)) : null),
    [first],
  );
  return (
    <>
      <pre class="sunk">{name}</pre>
      <p class="missing">
        {error || first?.what} · {seen.nodes.find((each) => each.id === node)?.name}
      </p>
      {seen.mayWrite && first && (
        <>
          <KeyTools change={change} ttlMs={first.ttlMs} />
          <AddForm
            type={first.type}
            add={(part) =>
              post("change", { ...place, kind: "add", ...part }).then(() => changed(false))
            }
          />
        </>
      )}
      {refusal && <p role="alert">{refusal}</p>}
      {first?.test && <ItemTest place={place} label={first.test} />}
      {first?.type === "stream" && <StreamGroups place={place} />}
      {root ? (
        <JsonTree tree={tree} root={root} />
      ) : (
        pages
          .flatMap(({ rows }) => rows)
          .map((row, i) => (
            <Row
              key={i}
              row={row}
              part={seen.mayWrite ? parts[i]! : null}
              binary={binaries[i]!}
              change={change}
            />
          ))
      )}
      {more && <Button onClick={more}>More</Button>}
    </>
  );
}

/** A new `version` loads the value again. */
export function ValueCard({
  of,
  version,
  ...rest
}: Omit<Props, "of"> & { of: Key | null; version: number }) {
  const memory = useMemo((): TreeMemory => ({ folds: new Map(), shown: new Map() }), [of?.id]);
  return (
    <Card title="Value">
      {of ? (
        <Value key={`${version} ${of.id}`} {...rest} of={of} memory={memory} />
      ) : (
        <p class="soft">Choose a key.</p>
      )}
    </Card>
  );
}
