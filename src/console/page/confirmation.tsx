/** A button whose action loses data. No single gesture both asks and confirms. */
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { isRepeated, useAction } from "./action.tsx";

type Props = {
  label: string;
  /** What a screen reader adds to the label. */
  subject?: string;
  class?: string;
  onConfirm(): Promise<unknown>;
};

export function ConfirmedButton(props: Props) {
  const [isAsking, setAsking] = useState(false);
  const first = useRef<HTMLButtonElement>(null);
  useLayoutEffect(() => void (isAsking && first.current!.focus()), [isAsking]);
  const { isRunning, refusal, run } = useAction();
  const once = (step: () => void) => (click: MouseEvent) => isRepeated(click) || step();
  const confirm = (): void => {
    setAsking(false);
    void run(props.onConfirm);
  };
  const className = props.class ?? "button";
  const labelled = (text: string) => ({
    "aria-label": props.subject && `${text} ${props.subject}`,
    children: text,
  });
  return (
    <>
      <button
        ref={first}
        type="button"
        class={className}
        aria-busy={isRunning}
        onClick={once(() => setAsking(!isAsking))}
        onKeyDown={({ key }) => key === "Escape" && setAsking(false)}
        {...labelled(isAsking ? "Cancel" : props.label)}
      />
      {isAsking && (
        <button
          type="button"
          class={`${className} asking`}
          onClick={once(confirm)}
          {...labelled(`${props.label} for good`)}
        />
      )}
      {refusal}
    </>
  );
}
