/** The small pieces that every panel uses. */
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { grouped } from "../../tool/wording.ts";
import { digestOf } from "../json-path.ts";
import type { Figure } from "../picture.ts";
import type { Seen } from "./requests.ts";

const HUES = 8;
const [NAME_CHARACTERS_MAX, NAME_END_CHARACTERS] = [160, 50];

export type Panel = {
  seen: Seen;
  showPlan(words: readonly string[]): void;
};

export function hueName(hue: number | null | undefined): string {
  return typeof hue === "number" ? `--hue-${hue % HUES}` : "--faint";
}

/** The style that gives an element and its children a shard's colour. */
export function tint(hue: number | null | undefined) {
  return { "--hue": `var(${hueName(hue)})` };
}

/** The one way to print a figure. */
export function worded(figure: Figure, word: (value: number) => string): string {
  return figure === null ? "unknown" : word(figure);
}

/** A rounded figure, with the exact one as its tooltip. */
export function Rounded({ value, word }: { value: Figure; word(value: number): string }) {
  return <span title={value === null ? undefined : grouped(value)}>{worded(value, word)}</span>;
}

/**
 * The one way to print a name in a list. It wraps. A very long one loses its middle, and gets a
 * digest in its place; `id` stands for the whole name if `name` may be cut already.
 */
export function Name({ id, name }: { name: string; id?: string | undefined }) {
  if (name.length <= NAME_CHARACTERS_MAX) return <code class="wrapped">{name}</code>;
  const [head, tail] = [name.slice(0, NAME_END_CHARACTERS), name.slice(-NAME_END_CHARACTERS)];
  const digest = Number(digestOf(id ?? name).split(" ")[1]).toString(16);
  return (
    <code class="wrapped" title={name}>
      {head.toWellFormed()}
      <small>{` … #${digest} … `}</small>
      {tail.toWellFormed()}
    </code>
  );
}

export function percent(part: number, whole: number): string {
  return `${whole > 0 ? (100 * part) / whole : 0}%`;
}

/** Says that the lists of keys are not complete yet. */
export function seenShare({ sampled }: Seen): string {
  return sampled > 0.99 ? "" : `${Number((100 * sampled).toPrecision(2))} % seen`;
}

export function timeOfDay(unixMs: number, length = 5): string {
  return new Date(unixMs).toTimeString().slice(0, length);
}

export function Card(props: {
  title: string;
  hint?: string;
  tools?: ComponentChildren;
  missing?: string | undefined;
  class?: string;
  children: ComponentChildren;
}) {
  return (
    <section class={`card ${props.class ?? ""}`} aria-label={props.title}>
      <div class="head">
        <h2>{props.title}</h2>
        <small>{props.hint}</small>
        {props.tools}
      </div>
      {props.children}
      {props.missing && <p class="missing">{props.missing}</p>}
    </section>
  );
}

/** Returns the chosen name, and the buttons that choose. */
export function useChoice<Name extends string>(
  labels: Partial<Record<Name, string>>,
  first?: string,
) {
  const names = Object.keys(labels) as Name[];
  const [wanted, choose] = useState(first);
  const chosen = names.find((name) => name === wanted) ?? names[0]!;
  const buttons = (
    <span class="choice">
      {names.map((name) => (
        <button
          key={name}
          type="button"
          aria-pressed={name === chosen}
          onClick={() => choose(name)}
        >
          {labels[name]}
        </button>
      ))}
    </span>
  );
  return [chosen, buttons] as const;
}

export function Button(props: {
  onClick(): void;
  disabled?: boolean;
  children: ComponentChildren;
}) {
  return <button type="button" class="button" {...props} />;
}

export function Bar({ value, tick, most }: { value: number; tick: number; most: number }) {
  return (
    <span class="bar" style={{ "--value": percent(value, most), "--tick": percent(tick, most) }} />
  );
}

/** An input that starts again from `value` whenever that changes, as after Back. */
export function DraftInput({
  value,
  ...rest
}: {
  name: string;
  value: string;
  label: string;
  placeholder: string;
}) {
  const input = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => {
    input.current!.value = value;
  }, [value]);
  return (
    <input
      ref={input}
      name={rest.name}
      aria-label={rest.label}
      placeholder={rest.placeholder}
      spellcheck={false}
    />
  );
}

/** Every view that asks several nodes has this. */
export function Unanswered({ seen: { silent }, what }: { seen: Seen; what: string }) {
  if (silent.length === 0) return null;
  const [verb, owner] = silent.length === 1 ? ["does", "its"] : ["do", "their"];
  return (
    <p class="failure">{`${silent.join(", ")} ${verb} not answer, so ${owner} ${what} are missing here.`}</p>
  );
}

/** `heads` maps each column's title to its classes. */
export function Table(props: {
  class?: string;
  heads: Record<string, string>;
  children: ComponentChildren;
}) {
  return (
    <table class={props.class}>
      <thead>
        <tr>
          {Object.entries(props.heads).map(([title, names]) => (
            <th key={title} class={names}>
              {title}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>{props.children}</tbody>
    </table>
  );
}

/** A ref for a field that takes the focus when it appears. */
export function useFocus<Field extends HTMLElement>() {
  const ref = useRef<Field>(null);
  useLayoutEffect(() => ref.current!.focus(), []);
  return ref;
}

export function useWidth() {
  const ref = useRef<HTMLDivElement>(null);
  const [width, setWidth] = useState(280);
  useLayoutEffect(() => {
    const box = ref.current!;
    const observer = new ResizeObserver(() =>
      requestAnimationFrame(() => setWidth(box.clientWidth)),
    );
    setWidth(box.clientWidth);
    observer.observe(box);
    return () => observer.disconnect();
  }, []);
  return [ref, width] as const;
}
