/** Commands, or the messages of channels, as they happen. Leaving the tab ends the view. */
import { useEffect, useState } from "preact/hooks";
import { counted } from "../../tool/wording.ts";
import type { LiveLine } from "../picture.ts";
import { Form } from "./action.tsx";
import { Button, Card, timeOfDay, Unanswered, useChoice } from "./parts.tsx";
import { post, type Seen } from "./requests.ts";

const LINES_MAX = 500;
const POLL_MS = 500;

/** `channels` is null for commands. */
type Wanted = { readonly channels: string | null };

function useLive(wanted: Wanted | null, failed: (reason: string) => void) {
  const [{ lines, skipped, isOpen }, setSeen] = useState({
    lines: [] as LiveLine[],
    skipped: 0,
    isOpen: false,
  });
  useEffect(() => {
    if (wanted === null) return;
    const id = crypto.getRandomValues(new Uint32Array(4)).join("-");
    let isOver = false;
    const poll = async (): Promise<void> => {
      for (let isFirst = true; !isOver; isFirst = false) {
        const page = await post("live", { ...wanted, id, isFirst });
        if (isOver) break;
        setSeen((old) => ({
          lines: [...page.lines.toReversed(), ...old.lines].slice(0, LINES_MAX),
          skipped: old.skipped + page.skipped,
          isOpen: true,
        }));
        await new Promise((resolve) => setTimeout(resolve, POLL_MS));
      }
      await post("live-end", { id });
    };
    setSeen({ lines: [], skipped: 0, isOpen: false });
    poll().catch(({ message }) => isOver || failed(message));
    return () => {
      isOver = true;
    };
  }, [wanted]);
  return { lines, skipped, isOpen: isOpen && wanted !== null };
}

function LiveView({ isOfChannels }: { isOfChannels: boolean }) {
  const [wanted, setWanted] = useState<Wanted | null>(null);
  const [failure, setFailure] = useState("");
  const [sought, setSought] = useState("");
  const { isOpen, lines, skipped } = useLive(wanted, (reason) => {
    setWanted(null);
    setFailure(reason);
  });
  const start = (field: (name: string) => string): void => {
    setFailure("");
    setWanted({ channels: isOfChannels ? field("channels") : null });
  };
  const note = isOfChannels ? "" : "Watching commands slows a busy server down.";
  const loss = skipped > 0 ? ` ${counted(skipped, "line")} came too fast to show.` : "";
  return (
    <>
      <Form class="ask" onSend={start}>
        {isOfChannels && (
          <input
            name="channels"
            aria-label="Channels"
            placeholder="A channel, or a pattern such as news.*"
          />
        )}
        <button type="submit" class="button">
          {wanted === null ? "Start" : "Start again"}
        </button>
        {wanted !== null && <Button onClick={() => setWanted(null)}>Stop</Button>}
      </Form>
      <p class="ask">
        <input
          aria-label="Filter"
          placeholder="Show only lines with this text"
          onInput={(event) => setSought(event.currentTarget.value.toLowerCase())}
        />
      </p>
      {failure && <p role="alert">{failure}</p>}
      <p class="missing">{(isOpen ? "Watching." : note) + loss}</p>
      <div role="log">
        {lines
          .filter(({ source, text }) => `${source} ${text}`.toLowerCase().includes(sought))
          .map(({ source, text, unixMs }, i) => (
            <pre key={i} class="line">
              <span class="soft">{`${timeOfDay(unixMs, 8)} ${source} `}</span>
              {text}
            </pre>
          ))}
      </div>
    </>
  );
}

export function LiveTab({ seen }: { seen: Seen }) {
  const [kind, choice] = useChoice({ commands: "Commands", channels: "Channels" });
  const leavesOut = kind === "commands" && seen.nodes.some(({ isPrimary }) => !isPrimary);
  return (
    <main class="terminal">
      <Card
        title="Live"
        hint={`the last ${LINES_MAX} lines${leavesOut ? ", without the commands sent to replicas" : ""}`}
        tools={choice}
      >
        {kind === "commands" && <Unanswered seen={seen} what="commands" />}
        <LiveView key={kind} isOfChannels={kind === "channels"} />
      </Card>
    </main>
  );
}
