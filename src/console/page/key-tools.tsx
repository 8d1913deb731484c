/** The changes to a key as a whole: its expiry, its name, and its deletion. */
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Api, KeyChange } from "../picture.ts";
import { Form } from "./action.tsx";
import { ConfirmedButton } from "./confirmation.tsx";
import { Button, useFocus } from "./parts.tsx";
import { msLeft } from "./time-to-live.ts";

type Change = (change: KeyChange) => Promise<void>;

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

/** The box for the expiry counts down unless it has the focus or a draft. */
export function KeyTools({ change, page }: { change: Change; page: Api["value"][1] }) {
  const [isRenaming, setRenaming] = useState(false);
  const box = useRef<HTMLInputElement>(null);
  const hasDraft = useRef(false);
  const secondsLeft = Math.max(1, Math.ceil(msLeft(page, page.ttlMs) / 1000));
  useLayoutEffect(() => {
    if (box.current === null) hasDraft.current = false;
    else if (!hasDraft.current && box.current !== document.activeElement)
      box.current.value = page.ttlMs > 0 ? String(secondsLeft) : "";
  });
  const expire = async (field: (name: string) => string): Promise<void> => {
    await change({ kind: "expire", seconds: field("seconds") });
    hasDraft.current = false;
  };
  if (isRenaming)
    return <Renaming change={change} name={page.name} close={() => setRenaming(false)} />;
  return (
    <Form class="ask" onSend={expire}>
      <input
        name="seconds"
        aria-label="Seconds to live"
        placeholder="Seconds; empty for never"
        ref={box}
        onInput={() => void (hasDraft.current = true)}
      />
      <button type="submit" class="button">
        Set expiry
      </button>
      <Button onClick={() => setRenaming(true)}>Rename…</Button>
      <ConfirmedButton label="Delete" onConfirm={() => change({ kind: "delete" })} />
    </Form>
  );
}
