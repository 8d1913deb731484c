/** The input of the Command tab: earlier lines by the arrow keys, and names of commands by Tab. */
import { useEffect, useRef, useState } from "preact/hooks";
import { Button } from "./parts.tsx";
import { post } from "./requests.ts";

const SUGGESTIONS_MAX = 12;

/** Subcommands are offered once their command is typed. */
function matchesOf(names: readonly string[], line: string): string[] {
  const typed = line.trimStart().toUpperCase();
  if (typed === "") return [];
  return names.filter(
    (name) => name.startsWith(typed) && name.includes(" ") === typed.includes(" "),
  );
}

/** The names are sorted, so the first and the last differ soonest. */
function completionOf(matches: readonly string[]): string {
  const [first = "", last] = [matches[0], matches.at(-1)];
  if (matches.length === 1) return `${first} `;
  let length = 0;
  while (length < first.length && first[length] === last![length]) length++;
  return first.slice(0, length);
}

/** `history` has the newest line first. */
export function CommandLine({
  history,
  isShown,
}: {
  history: readonly string[];
  isShown: boolean;
}) {
  const [names, setNames] = useState<readonly string[]>([]);
  const [line, setLine] = useState("");
  const input = useRef<HTMLInputElement>(null);
  /** The place in `history`, and at -1 what was typed before going there. */
  const browsing = useRef({ at: -1, draft: "" });
  useEffect(() => {
    // A user who may not list the commands types them in full.
    if (isShown && names.length === 0) void post("commands", {}).then(setNames, () => {});
  }, [isShown]);
  const type = (text: string): void => {
    browsing.current = { at: -1, draft: text };
    setLine(text);
  };
  const matches = matchesOf(names, line);
  const press = (event: KeyboardEvent): void => {
    const step = { ArrowUp: 1, ArrowDown: -1 }[event.key];
    const completion = event.key === "Tab" && !event.shiftKey ? completionOf(matches) : "";
    if (step !== undefined) {
      event.preventDefault();
      const at = Math.max(-1, Math.min(browsing.current.at + step, history.length - 1));
      browsing.current.at = at;
      setLine(history[at] ?? browsing.current.draft);
    } else if (completion.length > line.trimStart().length) {
      // With nothing to complete, Tab moves the focus as usual.
      event.preventDefault();
      type(completion);
    }
  };
  // The line that was sent stays in the input, as the newest of the history.
  useEffect(() => {
    if (history[0] === input.current!.value) browsing.current = { at: 0, draft: "" };
  }, [history]);
  const pick = (name: string): void => {
    type(`${name} `);
    input.current!.focus();
  };
  return (
    <>
      <input
        ref={input}
        name="line"
        aria-label="Command line"
        placeholder="GET user:1"
        autocomplete="off"
        spellcheck={false}
        required
        value={line}
        onInput={(event) => type(event.currentTarget.value)}
        onKeyDown={press}
      />
      <fieldset class="suggestions" aria-label="Suggestions" hidden={matches.length === 0}>
        {matches.slice(0, SUGGESTIONS_MAX).map((name) => (
          <Button key={name} onClick={() => pick(name)}>
            {name}
          </Button>
        ))}
      </fieldset>
    </>
  );
}
