/** The inputs for a new key, or for one more field, element, member or entry of a key. */
import { useState } from "preact/hooks";
import { Form } from "./action.tsx";
import { Button } from "./parts.tsx";

/** For each type: what is added, and the labels of its name, if it has one, and of its value. */
const PARTS: Readonly<Record<string, readonly [string, string | null, string]>> = {
  string: ["", null, "Text"],
  hash: ["field", "Field", "Field value"],
  list: ["element", null, "Element"],
  set: ["member", null, "Member"],
  zset: ["member", "Member", "Score"],
  stream: ["entry", "Field", "Field value"],
  json: ["", null, "JSON text"],
};

export type Addition = { name: string; type: string; part: string; text: string };

/** `type` is null for a new key. `add` rejects with the reason for a refusal. */
export function AddForm(props: {
  type: string | null;
  /** The key is gone, so only a form that is open stays. */
  isGone?: boolean;
  add(addition: Addition): Promise<unknown>;
}) {
  const [isOpen, setOpen] = useState(false);
  const [chosen, choose] = useState("string");
  const type = props.type ?? chosen;
  const [noun, partLabel, textLabel] = Object.hasOwn(PARTS, type) ? PARTS[type]! : [];
  if (props.type !== null && !noun) return null;
  const send = async (field: (name: string) => string): Promise<void> => {
    await props.add({ name: field("name"), type, part: field("part"), text: field("text") });
    setOpen(false);
  };
  if (!isOpen) {
    if (props.isGone) return null;
    return (
      <p class="ask">
        <Button onClick={() => setOpen(true)}>{`Add ${props.type === null ? "key" : noun}`}</Button>
      </p>
    );
  }
  return (
    <Form class="ask" onSend={send}>
      {props.type === null && (
        <>
          <input name="name" aria-label="Key name" placeholder="Key name" required />
          <select
            aria-label="Type"
            value={chosen}
            onChange={(event) => choose(event.currentTarget.value)}
          >
            {Object.keys(PARTS).map((name) => (
              <option key={name}>{name}</option>
            ))}
          </select>
        </>
      )}
      {partLabel && <input name="part" aria-label={partLabel} placeholder={partLabel} />}
      {type === "zset" ? (
        <input name="text" aria-label={textLabel} placeholder={textLabel} />
      ) : (
        <textarea name="text" aria-label={textLabel} placeholder={textLabel} rows={2} />
      )}
      <button type="submit" class="button">
        Add
      </button>
      <Button onClick={() => setOpen(false)}>Cancel</Button>
    </Form>
  );
}
