/** One command, for one node or all primaries. The program decides what is allowed. */
import { useState } from "preact/hooks";
import { type Denial, STATUS } from "../picture.ts";
import { Form } from "./action.tsx";
import { CommandLine } from "./command-line.tsx";
import { Card, useFocus } from "./parts.tsx";
import { post, type Seen } from "./requests.ts";

const ANSWERS_MAX = 50;
const HISTORY_MAX = 200;

function Confirmation({ seen }: { seen: Seen }) {
  return (
    <input
      ref={useFocus<HTMLInputElement>()}
      name="confirmed"
      aria-label="Confirmation"
      placeholder={`Type ${seen.name} to confirm`}
      autocomplete="off"
    />
  );
}

export function CommandTab({
  seen,
  database,
  isShown,
}: {
  seen: Seen;
  database: number;
  isShown: boolean;
}) {
  const [answers, setAnswers] = useState<{ node: string; line: string; text: string }[]>([]);
  // In memory only: a line may hold a password.
  const [history, setHistory] = useState<readonly string[]>([]);
  const [needsConfirmation, setNeedsConfirmation] = useState(false);
  const send = async (field: (name: string) => string): Promise<void> => {
    const line = field("line");
    setHistory((old) => [line, ...old.filter((other) => other !== line)].slice(0, HISTORY_MAX));
    try {
      const replies = await post("command", {
        node: field("node"),
        line,
        database,
        confirmed: field("confirmed"),
      });
      setAnswers((old) => [
        ...replies.map((reply) => ({ ...reply, line })),
        ...old.slice(0, ANSWERS_MAX),
      ]);
      setNeedsConfirmation(false);
    } catch (error) {
      setNeedsConfirmation((error as Denial).status === STATUS.confirm);
      throw error;
    }
  };
  return (
    <main class="terminal" hidden={!isShown}>
      <Card
        title="Command"
        hint={`${database > 0 ? `in database ${database}; ` : ""}${seen.mayWrite ? "" : "only commands that read; "}newest first`}
      >
        <Form class="ask" onSend={send}>
          <select name="node" aria-label="Node">
            <option value="key">the node of the key</option>
            <option value="all">all primaries</option>
            {seen.nodes.map(({ id, name }) => (
              <option key={id} value={id}>
                {name}
              </option>
            ))}
          </select>
          <CommandLine history={history} isShown={isShown} />
          {needsConfirmation && <Confirmation seen={seen} />}
          <button type="submit" class="button">
            Send
          </button>
        </Form>
        <div role="log">
          {answers.map(({ node, line, text }, i) => (
            <pre key={i} class="answer">
              <span class="soft">{`${node}> ${line}\n`}</span>
              {text}
            </pre>
          ))}
        </div>
      </Card>
    </main>
  );
}
