/** A deletion by pattern. It goes on in every tab, and always says how far it got. */
import { useEffect, useRef, useState } from "preact/hooks";
import { counted } from "../../tool/wording.ts";
import { type KeyFilter, typeName } from "../picture.ts";
import { Button } from "./parts.tsx";
import { post } from "./requests.ts";

type State = { readonly text: string; readonly isRunning: boolean };

export type Deletion = {
  readonly isRunning: boolean;
  /** The number of deletions that have ended. */
  readonly ended: number;
  /** Rejects if the first batch is refused, and otherwise goes on after it has resolved. */
  start(filter: KeyFilter, confirmed: string): Promise<void>;
};

export function keysText(count: number, { type }: KeyFilter): string {
  return counted(count, `${type ? `${typeName(type)} ` : ""}key`);
}

export function useDeletion() {
  const [state, setState] = useState<State | null>(null);
  const [ended, setEnded] = useState(0);
  const isStopping = useRef(false);
  const isRunning = state?.isRunning === true;
  useEffect(() => {
    if (!isRunning) return;
    const askFirst = (leaving: Event): void => leaving.preventDefault();
    addEventListener("beforeunload", askFirst);
    return () => removeEventListener("beforeunload", askFirst);
  }, [isRunning]);
  const start = async (filter: KeyFilter, confirmed: string): Promise<void> => {
    const batch = (cursor: string) => post("delete", { ...filter, cursor, confirmed });
    let { count, next } = await batch("0");
    isStopping.current = false;
    const rest = async (): Promise<string> => {
      while (next !== null && !isStopping.current) {
        setState({ text: `Deleting: ${keysText(count, filter)} so far.`, isRunning: true });
        const page = await batch(next);
        count += page.count;
        next = page.next;
      }
      return `${next === null ? "Deleted" : "Stopped after deleting"} ${keysText(count, filter)}.`;
    };
    void rest()
      .catch(
        ({ message }) => `Stopped after deleting at least ${keysText(count, filter)}. ${message}`,
      )
      .then((text) => {
        setState({ text, isRunning: false });
        setEnded((old) => old + 1);
      });
  };
  const dismiss = (): void => {
    if (isRunning) isStopping.current = true;
    else setState(null);
  };
  const status = state && (
    <p class="card deletion" role="status">
      {state.text} <Button onClick={dismiss}>{isRunning ? "Stop deleting" : "Close"}</Button>
    </p>
  );
  const deletion: Deletion = { isRunning, ended, start };
  return [deletion, status] as const;
}
