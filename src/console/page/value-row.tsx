/** One field, element, member or entry, or a page of a string. */
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { textShown } from "../escapes.ts";
import { digestOf } from "../json-path.ts";
import { indentedShown } from "../json-text.ts";
import type { Binary, KeyChange, OwnEdit, Place, RowHandle } from "../picture.ts";
import { ActionButton, Form } from "./action.tsx";
import { ConfirmedButton } from "./confirmation.tsx";
import { Button, useFocus } from "./parts.tsx";
import { post } from "./requests.ts";
import { BinaryValue } from "./vector-value.tsx";

/** `part` is null for a row that cannot be edited. */
type Content = { readonly row: readonly string[]; readonly part: string | null };
type Loaded = Content & { readonly reference: string | undefined; readonly note?: string };
/** `editsSeen` is the number of own edits that came before its row was loaded. */
type Draft = Loaded & { readonly editsSeen: number; readonly isFollowed: boolean };

type Props = { readonly note: string } & Content & {
    place: Place;
    type: string;
    /** The row stays the same element of a list when its index changes. */
    isFollowed: boolean;
    /** The row is not among those loaded, and stays only for its draft. */
    isGone: boolean;
    onDraft(isOpen: boolean): void;
    /** The visitor's edits of this list, which every row adds to. */
    edits: OwnEdit[];
    indents: boolean;
    binary: Binary | null;
    handle: RowHandle | null;
    /** Null if the console is read-only. */
    change: ((change: KeyChange) => Promise<void>) | null;
  };

function Editor(props: Draft & Pick<Props, "change" | "edits" | "type"> & { close(): void }) {
  const area = useFocus<HTMLTextAreaElement>();
  const old = textShown(props.row.at(-1)!);
  const save = async (field: (name: string) => string): Promise<void> => {
    await props.change!({
      kind: "edit",
      part: props.part!,
      reference: props.reference,
      since: props.edits.slice(props.editsSeen),
      old,
      text: field("text"),
    });
    if (props.type === "list")
      props.edits.push({ reference: props.reference!, digest: digestOf(field("text")) });
    props.close();
  };
  const press = (event: KeyboardEvent): void => {
    if (event.key === "Escape") props.close();
    if (event.key !== "Enter" || props.type !== "zset") return;
    event.preventDefault();
    area.current!.form!.requestSubmit();
  };
  return (
    <Form class="ask" onSend={save}>
      {props.row.length > 1 && <pre class="whole">{props.row[0]}</pre>}
      <textarea
        ref={area}
        name="text"
        aria-label="New value"
        rows={props.type === "zset" ? 1 : 6}
        defaultValue={old}
        onKeyDown={press}
      />
      <button type="submit" class="button">
        Save
      </button>
      <Button onClick={props.close}>Cancel</Button>
    </Form>
  );
}

/** A row in full. After a reload it is fetched again, and stays in view until then. */
function useWhole({ handle, isGone, place, row }: Props) {
  const [fetched, setFetched] = useState<{ of: Content["row"]; whole: Loaded } | null>(null);
  const load = async () => {
    const { reference } = handle!;
    return { of: row, whole: { ...(await post("row", { ...place, reference })), reference } };
  };
  const isKept = !isGone && handle?.isCut && fetched?.of.at(-1) === row.at(-1);
  useEffect(() => {
    if (fetched === null || fetched.of === row) return;
    if (!isKept) return setFetched(null);
    let isCurrent = true;
    void load()
      .catch(() => null)
      .then((next) => isCurrent && setFetched(next));
    return () => {
      isCurrent = false;
    };
  }, [row, fetched]);
  return [isKept ? fetched!.whole : null, async () => setFetched(await load())] as const;
}

export function ValueRow(props: Props) {
  const { binary, change, edits, handle, indents, isFollowed, type } = props;
  const [whole, fetchWhole] = useWhole(props);
  const note = whole?.note ?? props.note;
  // An edit goes on from the row that it began with, whatever is loaded meanwhile.
  const [mode, setMode] = useState<"shown" | Draft | "edited">("shown");
  const box = useRef<HTMLDivElement>(null);
  // The button that had the focus is gone.
  const focus = (): void => box.current?.focus({ preventScroll: true });
  useLayoutEffect(() => {
    props.onDraft(typeof mode === "object");
    if (mode === "edited") focus();
  }, [mode]);
  const loaded = whole ?? { part: props.part, row: props.row, reference: handle?.reference };
  const editsSeen = useMemo(() => edits.length, [props.row]);
  const draft = { ...loaded, editsSeen, isFollowed };
  const { part, row } = draft;
  if (typeof mode === "object") {
    // Once the element has changed or has had a twin, nothing tells where it goes.
    const isSame = isFollowed && props.part !== null && row[1] === mode.row[1];
    if (mode.isFollowed) Object.assign(mode, isSame ? draft : { isFollowed: false });
    return <Editor {...mode} {...{ change, edits, type }} close={() => setMode("edited")} />;
  }
  if (props.isGone) return null;
  // The fields and values of an entry follow its ID.
  const isEntry = type === "stream";
  const showAll = (): Promise<void> => fetchWhole().then(focus);
  const cells = row.map((text, j) =>
    binary !== null && j === row.length - 1 ? (
      <BinaryValue key={j} name={j > 0 ? row[0]! : "the value"} binary={binary} escaped={text} />
    ) : (
      <pre key={j}>{indents ? indentedShown(text) : text}</pre>
    ),
  );
  return (
    <div class="value" ref={box} tabIndex={-1}>
      {isEntry ? cells[0] : cells}
      {isEntry && <div class="entry">{cells.slice(1)}</div>}
      {note && <small class={type === "vectorset" ? "numbers" : ""}>{note}</small>}
      {handle?.isCut && whole === null && <ActionButton action={showAll}>Show all</ActionButton>}
      {change && part !== null && <Button onClick={() => setMode(draft)}>Edit</Button>}
      {change &&
        part === null &&
        binary === null &&
        !isEntry &&
        type !== "set" &&
        row.at(-1)!.includes("\\x0d") && (
          <small class="soft">no Edit: an editor would lose its \x0d</small>
        )}
      {change && handle?.isRemovable && (
        <ConfirmedButton
          key={handle.reference}
          label="Remove"
          onConfirm={() => change({ kind: "remove-row", reference: handle.reference })}
        />
      )}
    </div>
  );
}
