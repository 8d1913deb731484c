/** A plan of the cluster tool, with the same command for a terminal. */
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { measured, type Plan } from "../../tool/cluster/plan.ts";
import { grouped, size } from "../../tool/wording.ts";
import { visible } from "../escapes.ts";
import { type Api, type Denial, STATUS } from "../picture.ts";
import { Form } from "./action.tsx";
import { Bar, Button, Table, tint, useChoice } from "./parts.tsx";
import { post, type Seen } from "./requests.ts";

function Details({
  plan: { steps, moves = [], balance, notes },
  seen,
}: {
  plan: Plan;
  seen: Seen;
}) {
  const most = Math.max(
    0,
    ...(balance?.nodes.flatMap(({ before, after }) => [before, after]) ?? []),
  );
  return (
    <>
      {steps.length === 0 ? (
        <p>There is nothing to do.</p>
      ) : (
        <ol>
          {steps.map((text) => (
            <li key={text}>{text}</li>
          ))}
        </ol>
      )}
      {moves.length > 0 && (
        <Table heads={{ From: "", To: "", Slots: "n", Keys: "n wide", Size: "n wide" }}>
          {moves.map(({ from, to, slots, keys, bytes }) => (
            <tr key={from + to}>
              <td>{from}</td>
              <td>{to}</td>
              <td class="n">{grouped(slots)}</td>
              <td class="n wide">{grouped(keys)}</td>
              <td class="n wide">{size(bytes)}</td>
            </tr>
          ))}
        </Table>
      )}
      {balance && (
        <Table heads={{ Node: "", "": "wide", "Before → after": "n" }}>
          {balance.nodes.map(({ name, before, after }) => (
            <tr key={name} style={tint(seen.nodes.find((node) => node.name === name)?.hue)}>
              <td>{name}</td>
              <td class="fill wide">
                <Bar value={after} tick={before} most={most} />
              </td>
              <td class="n">
                {measured(balance.by, before)} → <b>{measured(balance.by, after)}</b>
              </td>
            </tr>
          ))}
        </Table>
      )}
      {notes.map((text) => (
        <p key={text}>{visible(text)}</p>
      ))}
    </>
  );
}

/** `chosen` gets the flags of `zerohop cluster reshard`, and none once a field has changed. */
function SlotChoice({ seen, chosen }: { seen: Seen; chosen(flags: string[]): void }) {
  const send = (field: (name: string) => string): void => {
    const slots = field("slots")
      .replace(/\s*([,-])\s*/g, "$1")
      .trim();
    if (!/^\d[\d,-]*$/.test(slots)) throw new Error("Give slots and ranges, such as 0-99,7000.");
    chosen(["--to", field("to"), "--slots", slots]);
  };
  return (
    <Form class="ask" onSend={send}>
      <input
        name="slots"
        aria-label="Slots to move"
        placeholder="Slots, such as 0-99,7000"
        onInput={() => chosen([])}
      />
      <select name="to" aria-label="New owner" onChange={() => chosen([])}>
        {seen.nodes
          .filter(({ isPrimary, isUp }) => isPrimary && isUp)
          .map(({ address, name }) => (
            <option key={address} value={address}>{`to ${name}`}</option>
          ))}
      </select>
      <button type="submit" class="button">
        Plan
      </button>
    </Form>
  );
}

type Outcome = { readonly plan?: Api["plan"][1]; readonly error?: string };

/** The plan for exactly these words, which are null while the form is incomplete. */
function usePlan(words: readonly string[] | null) {
  const [last, setLast] = useState<Outcome & { of: unknown }>({ of: null });
  useEffect(() => {
    if (words === null) return;
    let isCurrent = true;
    post("plan", { words }).then(
      (plan) => isCurrent && setLast({ of: words, plan }),
      ({ message }) => isCurrent && setLast({ of: words, error: message }),
    );
    return () => {
      isCurrent = false;
    };
  }, [words]);
  const outcome: Outcome = last.of === words ? last : {};
  return { ...outcome, withdraw: (error: string) => setLast({ of: words, error }) };
}

export function PlanDialog({
  seen,
  words,
  close,
}: {
  seen: Seen;
  words: readonly string[];
  close(): void;
}) {
  const dialog = useRef<HTMLDialogElement>(null);
  const [attempt, setAttempt] = useState(0);
  const [by, choice] = useChoice(
    {
      slots: "Slots",
      keys: "Keys",
      memory: "Memory",
      ...(seen.slots?.heat.calls && { calls: "Calls" }),
    },
    words[3],
  );
  const isRebalance = words[0] === "rebalance";
  const [slotFlags, setSlotFlags] = useState<readonly string[]>([]);
  const isReshard = words[0] === "reshard" && words.length === 2;
  const lacksSlots = isReshard && slotFlags.length === 0;
  const line = (isRebalance ? [...words.slice(0, 2), "--by", by] : [...words, ...slotFlags]).join(
    " ",
  );
  useEffect(() => dialog.current!.showModal(), []);
  const { plan, error, withdraw } = usePlan(
    useMemo(() => (lacksSlots ? null : line.split(" ")), [line, slotFlags, attempt]),
  );
  const start = (field: (name: string) => string) =>
    post("run", { id: plan!.id, confirmed: field("confirmed") }).then(close, (denial: Denial) => {
      if (denial.status === STATUS.confirm) throw denial;
      withdraw(denial.message);
    });
  return (
    <dialog ref={dialog} onClose={close} aria-label="Plan">
      <div class="head">
        <h2>{plan?.title ?? (lacksSlots ? "Move slots" : error ? "No plan" : "Planning…")}</h2>
        {isRebalance && choice}
      </div>
      <p class="soft">Only a plan: nothing has changed.</p>
      {isReshard && <SlotChoice seen={seen} chosen={setSlotFlags} />}
      {plan && <Details plan={plan} seen={seen} />}
      <div hidden={lacksSlots}>
        <small>The same in a terminal</small>
        <pre class="sunk">npx zerohop cluster {line}</pre>
      </div>
      {error && <p role="alert">{error}</p>}
      <Form class="ask" onSend={start}>
        {seen.mayWrite ? (
          <input
            name="confirmed"
            aria-label="Confirmation"
            placeholder={`Type ${seen.name} to confirm`}
            autocomplete="off"
          />
        ) : (
          <p class="soft">This console is read-only; the command is not.</p>
        )}
        <button type="submit" class="button" disabled={!seen.mayWrite || !plan?.steps.length}>
          Start
        </button>
        {error && <Button onClick={() => setAttempt(attempt + 1)}>Plan again</Button>}
        <Button onClick={() => dialog.current!.close()}>Close</Button>
      </Form>
    </dialog>
  );
}
