/** The one way to run an action: once at a time, with its progress and its refusal in view. */
import type { ComponentChildren } from "preact";
import { useRef, useState } from "preact/hooks";

const SEVERAL_LINES = "This box takes one line, and the text has several. Nothing was inserted.";

type State = "idle" | "running" | Error;

export function useAction() {
  const [state, setState] = useState<State>("idle");
  // A second click can come before the page is drawn again.
  const running = useRef(false);
  const run = async (action: () => unknown): Promise<void> => {
    if (running.current) return;
    running.current = true;
    setState("running");
    try {
      await action();
      setState("idle");
    } catch (error) {
      setState(error as Error);
    }
    running.current = false;
  };
  const refusal = state instanceof Error && (
    <p role="alert" class="whole">
      {state.message}
    </p>
  );
  return { run, isRunning: state === "running", refusal };
}

/** The later clicks of a double click have a `detail` above 1. */
export function isRepeated(click: MouseEvent): boolean {
  return click.detail > 1;
}

/** Calls `onSend` with a reader of the form's fields, and shows why it rejects. */
export function Form(props: {
  class: string;
  onSend(field: (name: string) => string): unknown;
  children: ComponentChildren;
}) {
  const { isRunning, refusal, run } = useAction();
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const data = new FormData(event.target as HTMLFormElement);
    void run(() => props.onSend((name) => String(data.get(name) ?? "")));
  };
  const dropRepeat = (click: MouseEvent): void => {
    if (isRepeated(click) && (click.target as Element).matches("[type=submit]"))
      click.preventDefault();
  };
  // An input would join the lines with spaces.
  const refuseLines = (event: Event, text: string | null | undefined): void => {
    if (!(event.target instanceof HTMLInputElement) || !/[\r\n][^\r\n]/.test(text ?? "")) return;
    event.preventDefault();
    void run(() => Promise.reject(new Error(SEVERAL_LINES)));
  };
  return (
    <form
      class={props.class}
      aria-busy={isRunning}
      onSubmit={submit}
      onClickCapture={dropRepeat}
      onPaste={(event) => refuseLines(event, event.clipboardData?.getData("text"))}
      onDrop={(event) => refuseLines(event, event.dataTransfer?.getData("text"))}
      onBeforeInput={(event) => refuseLines(event, event.data)}
    >
      {props.children}
      {refusal}
    </form>
  );
}

export function ActionButton(props: { disabled?: boolean; action(): unknown; children: string }) {
  const { isRunning, refusal, run } = useAction();
  return (
    <>
      <button
        type="button"
        class="button"
        aria-busy={isRunning}
        disabled={props.disabled}
        onClick={(click) => isRepeated(click) || void run(props.action)}
      >
        {props.children}
      </button>
      {refusal}
    </>
  );
}
