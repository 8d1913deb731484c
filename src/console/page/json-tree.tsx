/**
 * A JSON document as a tree that folds. The children of a value too large to fetch load on demand.
 */
import type { ComponentChildren } from "preact";
import { useEffect, useLayoutEffect, useMemo, useState } from "preact/hooks";
import { counted, size } from "../../tool/wording.ts";
import { visible, visibleLine } from "../escapes.ts";
import { digestOf, elementDepth, pathText, type Steps, type Surroundings } from "../json-path.ts";
import { childrenOf, indented } from "../json-text.ts";
import {
  type DocumentChange,
  type DocumentPage,
  EDITED_BYTES_MAX,
  type JsonChild,
  type JsonValue,
} from "../picture.ts";
import { ConfirmedButton } from "./confirmation.tsx";
import { JsonEditor } from "./json-editor.tsx";
import { Button } from "./parts.tsx";
import { usePages } from "./requests.ts";
import { preview } from "./vector-value.tsx";

/** By path: whether a value is unfolded, and how many children it shows. This outlasts an edit. */
export type TreeMemory = {
  readonly folds: Map<string, boolean>;
  readonly shown: Map<string, number>;
};

export type Tree = {
  readonly memory: TreeMemory;
  /** Differs after each change. */
  readonly version: unknown;
  /** The key is gone, so only the forms that are open stay. */
  readonly isGone: boolean;
  load(steps: Steps, cursor: string): Promise<DocumentPage>;
  /** Null in a read-only console. */
  readonly change: ((change: DocumentChange) => Promise<unknown>) | null;
};

/**
 * `within` is the element of the outermost array around a value, or that array if the element has
 * a twin and the page has all of it. Below an array, nothing can be changed without it.
 */
type Spot = { tree: Tree; steps: Steps; within: Surroundings | null };
type Props = Spot & { value: JsonValue & Pick<JsonChild, "neighbours"> };

const PAGE = 100;
/** An array of at least so many numbers is shown as a vector, not as a row for each. */
const VECTOR_MIN = 16;
/** Below the root, a value starts unfolded if it is this short. */
const OPEN_BYTES_MAX = 400;
const LINE_CHARACTERS_MAX = 300;

function isVector(type: string, children: readonly JsonChild[]): boolean {
  const areNumbers = children.every((child) => child.type === "number");
  return type === "array" && children.length >= VECTOR_MIN && areNumbers;
}

type Family = Spot & { of: readonly JsonChild[] };

/** What binds each of the children. */
function useSurroundings({ of, steps, within }: Family): Spot["within"][] {
  const isOutermost = within?.depth === steps.length && elementDepth(steps) === null;
  return useMemo(() => {
    if (!isOutermost) return of.map(() => within);
    const digests = of.map(({ text }) => digestOf(text!));
    const groups = Map.groupBy(digests, (digest) => digest);
    return digests.map((digest) =>
      groups.get(digest)!.length === 1
        ? { depth: steps.length + 1, digest, isUnique: true }
        : within,
    );
  }, [of, within]);
}

function Children({ most, ...family }: Family & { most?: number }) {
  const { of, steps, tree } = family;
  const surroundings = useSurroundings(family);
  return (
    <ul>
      {of.slice(0, most).map((child, i) => (
        <Branch
          key={child.step}
          tree={tree}
          steps={[...steps, child.step]}
          within={surroundings[i]!}
          value={child}
        />
      ))}
    </ul>
  );
}

function More(props: { left: number; onClick(): void }) {
  return (
    <p class="more">
      <Button onClick={props.onClick}>More</Button> <small>{counted(props.left, "other")}</small>
    </p>
  );
}

function useShown({ memory: { shown } }: Tree, steps: Steps) {
  const path = pathText(steps);
  const [most, setMost] = useState(shown.get(path) ?? PAGE);
  const showMore = (): void => {
    shown.set(path, most + PAGE);
    setMost(most + PAGE);
  };
  return [most, showMore] as const;
}

function KnownChildren({ tree, steps, within, of }: Family) {
  const [most, showMore] = useShown(tree, steps);
  return (
    <>
      <Children tree={tree} steps={steps} within={within} of={of} most={most} />
      {of.length > most && !tree.isGone && <More left={of.length - most} onClick={showMore} />}
    </>
  );
}

/** `onDigest` is told the digest of the value while its content is in view. */
function FetchedContent(props: Spot & { onDigest(digest: string | null): void }) {
  const { onDigest, steps, tree, within } = props;
  const { pages, error, more } = usePages((cursor) => tree.load(steps, cursor), null, tree.version);
  const children = pages.flatMap((page) => page.children);
  const [most, showMore] = useShown(tree, steps);
  useEffect(() => {
    if (children.length < most) more?.();
  }, [pages.length, most]);
  const digest = pages[0]?.digest ?? null;
  useLayoutEffect(() => {
    onDigest(digest);
    return () => onDigest(null);
  }, [digest]);
  return (
    <>
      {!tree.isGone && pages[0]?.text && <pre class="content">{visible(pages[0].text)}</pre>}
      <Children tree={tree} steps={steps} within={within} of={children} />
      {more && !tree.isGone && (
        <More left={pages.at(-1)!.count - children.length} onClick={showMore} />
      )}
      {error && <p role="alert">{error}</p>}
    </>
  );
}

function summaryOf({ bytes, text, type }: JsonValue, children: readonly JsonChild[]): string {
  if (text === null) return `${type}, ${size(bytes)}`;
  if (isVector(type, children))
    return `${counted(children.length, "number")}: ${preview(children.map((one) => one.text!))}`;
  if (type === "array") return `[ ${counted(children.length, "element")} ]`;
  if (type === "object") return `{ ${counted(children.length, "member")} }`;
  return visible(
    text.length > LINE_CHARACTERS_MAX
      ? `${text.slice(0, LINE_CHARACTERS_MAX).toWellFormed()}…`
      : text,
  );
}

/** Two quotes stand for the empty name, so a name of two quotes gets an escape. */
function nameOf(step: string | number = "$"): string {
  if (step === "") return '""';
  return step === '""' ? '\\x22"' : visibleLine(String(step));
}

function draftOf(type: string, text: string): string {
  return isVector(type, childrenOf(text)) ? text.replaceAll(",", ", ") : indented(text);
}

const isContainer = ({ type }: JsonValue): boolean => type === "array" || type === "object";

function obstacleOf(steps: Steps, isBound: boolean, value: JsonValue): string {
  if (!isBound && elementDepth(steps) !== steps.length) return "its element is too large to edit";
  return `too large to edit ${isContainer(value) ? "as a whole" : "here"}`;
}

/** A value's line, with the buttons and forms that change it. */
function Line({ tree, steps, within, value, children }: Props & { children: ComponentChildren }) {
  // A form goes on from what it began with, whatever is loaded meanwhile. An addition has no `old`.
  const [mode, setMode] = useState<{ old: string | null; within: Spot["within"] } | null>(null);
  const { change } = tree;
  if (change === null) return tree.isGone ? null : <div class="line">{children}</div>;
  const path = pathText(steps);
  const isBound = within !== null || elementDepth(steps) === null;
  const old = isBound && value.bytes <= EDITED_BYTES_MAX ? value.text : null;
  const close = (): void => setMode(null);
  const tool = (name: string, onClick: () => void) => (
    <button
      type="button"
      aria-label={steps.length > 0 ? `${name} ${path}` : undefined}
      onClick={onClick}
    >
      {name}
    </button>
  );
  const remove = (): Promise<unknown> => change({ kind: "remove", steps, within, old: old! });
  const add = (text: string, name: string): Promise<unknown> => {
    tree.memory.folds.set(path, true);
    return change({
      kind: "insert",
      steps,
      within: mode!.within,
      name: value.type === "object" ? name : null,
      text,
    });
  };
  return (
    <>
      {!tree.isGone && (
        <div class="line">
          {children}
          <span class={`tools ${steps.length === 0 ? "shown" : ""}`}>
            {old === null && <small>{obstacleOf(steps, isBound, value)}</small>}
            {old !== null && tool("Edit", () => setMode({ old, within }))}
            {isContainer(value) &&
              isBound &&
              tool(value.type === "array" ? "Append" : "Add member", () =>
                setMode({ old: null, within }),
              )}
            {old !== null && steps.length > 0 && (
              <ConfirmedButton
                key={`${within?.digest} ${old}`}
                label="Remove"
                class=""
                subject={path}
                onConfirm={remove}
              />
            )}
          </span>
        </div>
      )}
      {typeof mode?.old === "string" && (
        <JsonEditor
          text={draftOf(value.type, mode.old)}
          verb="Save"
          save={(text) =>
            change({ kind: "replace", steps, within: mode.within, old: mode.old!, text })
          }
          close={close}
        />
      )}
      {mode?.old === null && (
        <JsonEditor text="" hasName={value.type === "object"} verb="Add" save={add} close={close} />
      )}
    </>
  );
}

function Branch(props: Props) {
  const { tree, steps, value } = props;
  const { text, type } = value;
  const path = pathText(steps);
  const children = useMemo(() => (text === null ? [] : childrenOf(text)), [text]);
  const [fetchedDigest, setFetchedDigest] = useState<string | null>(null);
  const isElement = elementDepth(steps) === steps.length;
  const isOutermost = type === "array" && elementDepth(steps) === null;
  const bindsItself = isOutermost || (isElement && props.within === null);
  const own = useMemo(() => {
    if (!bindsItself) return null;
    const digest = text === null ? fetchedDigest : digestOf(text);
    return digest === null ? null : { depth: steps.length, digest, neighbours: value.neighbours };
  }, [fetchedDigest, bindsItself, text, value.neighbours]);
  const within = props.within ?? (isElement ? own : null);
  const inner = within ?? own;
  const showsNumbers = isVector(type, children);
  const isLongString = type === "string" && text !== null && text.length > LINE_CHARACTERS_MAX;
  const folds = text === null || children.length > 0 || isLongString;
  const isShort = value.bytes <= OPEN_BYTES_MAX && !showsNumbers && !isLongString;
  const [toggles, setToggles] = useState(0);
  const isOpen = tree.memory.folds.get(path) ?? (steps.length === 0 || isShort);
  const toggle = (): void => {
    tree.memory.folds.set(path, !isOpen);
    setToggles(toggles + 1);
  };
  const name = <code>{nameOf(steps.at(-1))}</code>;
  const content = (): ComponentChildren => {
    if (text === null)
      return <FetchedContent {...{ steps, tree, within }} onDigest={setFetchedDigest} />;
    if (tree.isGone && (showsNumbers || isLongString)) return null;
    if (showsNumbers) return <pre class="content">{text.slice(1, -1).replaceAll(",", ", ")}</pre>;
    if (isLongString) return <pre class="content">{visible(text)}</pre>;
    return <KnownChildren tree={tree} steps={steps} within={inner} of={children} />;
  };
  return (
    <li>
      <Line {...props} within={within}>
        {folds ? (
          <button
            type="button"
            class="step-name"
            title={visibleLine(path)}
            aria-label={path}
            aria-expanded={isOpen}
            onClick={toggle}
          >
            {name}
          </button>
        ) : (
          <span class="step-name" title={visibleLine(path)}>
            {name}
          </span>
        )}
        <pre class={folds && !isLongString ? "soft" : ""}>{summaryOf(value, children)}</pre>
      </Line>
      {folds && isOpen && content()}
    </li>
  );
}

export function JsonTree({ tree, root }: { tree: Tree; root: JsonValue }) {
  return (
    <ul class="tree" aria-label="Document">
      <Branch tree={tree} steps={[]} within={null} value={root} />
    </ul>
  );
}
