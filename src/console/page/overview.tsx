/** The first tab. Each panel answers one question. */
import { amount, counted, duration, grouped, size, sum } from "../../tool/wording.ts";
import { visibleLine } from "../escapes.ts";
import type { Failed, Figure, Happening, Running } from "../picture.ts";
import { ActionButton } from "./action.tsx";
import { showIndex } from "./indexes-tab.tsx";
import { NodesPanel } from "./nodes-panel.tsx";
import { showKeys } from "./open-key.ts";
import { PaceChart } from "./pace-chart.tsx";
import {
  Button,
  Card,
  Name,
  type Panel,
  Rounded,
  seenShare,
  Table,
  timeOfDay,
  tint,
  Unanswered,
  useChoice,
  worded,
} from "./parts.tsx";
import { post, type Seen } from "./requests.ts";
import { SlotsPanel } from "./slots-panel.tsx";

const DAY_MS = 86_400_000;

function Findings({ seen, showPlan }: Panel) {
  return (
    <ul class="card findings" aria-label="Findings">
      {seen.findings.map(({ level, what, why, mend, pattern, index }, i) => (
        <li key={i}>
          <i class={`dot ${level}`} />
          <p>
            <b>{what}</b> {why}
          </p>
          {pattern && <Button onClick={() => showKeys(pattern)}>Show keys</Button>}
          {index !== undefined && <Button onClick={() => showIndex(index)}>Show index</Button>}
          {mend && seen.isCluster && (
            <Button onClick={() => showPlan(mend)}>
              Plan a {mend[0] === "remove" ? "removal" : mend[0]}
            </Button>
          )}
        </li>
      ))}
    </ul>
  );
}

type Summed = "keys" | "expiring" | "memory" | "maxmemory" | "calls" | "clients" | "waiting";

/** Calls and clients are those of all nodes. Keys and memory leave out the replicas' copies. */
function Totals({ seen }: Panel) {
  const { nodes } = seen;
  const live = nodes.filter(({ isUp }) => isUp);
  const primaries = live.filter(({ isPrimary }) => isPrimary);
  const total = (name: Summed): { value: Figure; isPartial: boolean } => {
    const isOfData = !["calls", "clients", "waiting"].includes(name);
    const areCopies = seen.scopes.length > 0 && (name === "keys" || name === "expiring");
    const asked = isOfData && !areCopies ? primaries : live;
    const values = asked.flatMap((node) => node[name] ?? []);
    const lacksSome = isOfData
      ? seen.silent.length > 0 || (areCopies && seen.isScattered)
      : live.length < nodes.length;
    const value = areCopies ? Math.max(...values) : sum(values, Number);
    return {
      value: values.length === 0 ? null : value,
      isPartial: lacksSome || values.length < asked.length,
    };
  };
  const share = (expiring: number) =>
    `${Math.round((100 * expiring) / (total("keys").value || 1))} %`;
  const isLimited = primaries.every(({ maxmemory }) => maxmemory !== 0);
  const limit = isLimited ? `of ${worded(total("maxmemory").value, size)}` : "no limit";
  const figures = [
    ["Keys", total("keys"), amount, `${worded(total("expiring").value, share)} expire`],
    [
      "Memory",
      total("memory"),
      size,
      limit + (live.length > primaries.length ? "; primaries only" : ""),
    ],
    ["Calls", total("calls"), amount, "a second"],
    ["Clients", total("clients"), grouped, `${worded(total("waiting").value, grouped)} waiting`],
  ] as const;
  return (
    <dl class="card totals">
      {figures.map(([name, { isPartial, value }, word, more]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>
            {value !== null && isPartial && "≥ "}
            <Rounded value={value} word={word} />{" "}
            <small>{value === null ? primaries.length === 0 && "no primary answers" : more}</small>
          </dd>
        </div>
      ))}
    </dl>
  );
}

function Job({ title, step, progress, isStopping, isPaused }: Running) {
  return (
    <div class="job">
      <p>
        <b>{title}</b>
        {progress && `${Math.floor((100 * progress.slots) / progress.slotsTotal)} %`}
      </p>
      <p class="soft">
        {progress && progress.slots < progress.slotsTotal
          ? `${progress.from} → ${progress.to}`
          : step}
      </p>
      {progress && (
        <>
          <progress value={progress.slots} max={progress.slotsTotal} />
          <p class="soft">
            <span>
              {grouped(progress.slots)} of {counted(progress.slotsTotal, "slot")}
            </span>
            {isPaused ? "paused" : `${duration(Math.max(1000, progress.leftMs))} left`}
          </p>
          <p class="soft">
            <span>
              {counted(progress.keys, "key")}, {size(progress.bytesPerSecond)}/s
            </span>
            {progress.longestPauseMs !== null &&
              `longest pause ${duration(progress.longestPauseMs)}`}
          </p>
        </>
      )}
      <div class="ask">
        {progress && (
          <ActionButton disabled={isStopping} action={() => post("pause", { isPaused: !isPaused })}>
            {isPaused ? "Resume" : "Pause"}
          </ActionButton>
        )}
        <ActionButton disabled={isStopping} action={() => post("cancel", {})}>
          {isStopping ? "Stopping…" : "Cancel"}
        </ActionButton>
      </div>
    </div>
  );
}

function FailedJob({ title, reason, slots, slotsLeft, mayWrite }: Failed & { mayWrite: boolean }) {
  return (
    <div class="job">
      <p class="failure">
        <b>{title} has failed.</b>
      </p>
      <p>{reason}</p>
      {slots > 0 && (
        <p class="soft">{`Not moved: ${grouped(slotsLeft)} of ${counted(slots, "slot")}.`}</p>
      )}
      {mayWrite && (
        <div class="ask">
          <ActionButton action={() => post("dismiss", {})}>Dismiss</ActionButton>
        </div>
      )}
    </div>
  );
}

function RunningNow({ seen, showPlan }: Panel) {
  const { running, failed, moves, isCluster, entrance } = seen;
  const isIdle = running === null && moves.length === 0;
  return (
    <Card
      title="Running now"
      tools={
        isCluster &&
        isIdle && (
          <span>
            <Button onClick={() => showPlan(["reshard", entrance])}>Move slots…</Button>{" "}
            <Button onClick={() => showPlan(["rebalance", entrance])}>Plan a rebalance</Button>
          </span>
        )
      }
    >
      {running ? (
        <Job {...running} />
      ) : (
        moves.map(({ title, detail }) => (
          <div key={title} class="job">
            <b>{title}</b>
            <p class="soft">{detail}</p>
          </div>
        ))
      )}
      {failed && <FailedJob {...failed} mayWrite={seen.mayWrite} />}
      {isIdle && !failed && <p class="soft">Nothing is moving.</p>}
    </Card>
  );
}

function Entry({ unixMs, title, detail, steps }: Happening) {
  const date = new Date(unixMs);
  return (
    <li>
      <time title={date.toString()}>
        {Date.now() - unixMs < DAY_MS ? timeOfDay(unixMs) : date.toDateString().slice(4, 10)}
      </time>
      <div>
        <b>{title}</b>
        <p>
          <small>{detail}</small>
        </p>
        {steps?.map(({ ms, text }, i) => (
          <p key={i} class="step">
            <span>{(ms / 1000).toFixed(2)} s</span>
            <small>{text}</small>
          </p>
        ))}
      </div>
    </li>
  );
}

const KEY_HEADS = {
  biggest: { Key: "", What: "wide", Size: "n" },
  hottest: { Key: "", Where: "wide", Calls: "n" },
  tags: { Tag: "", Size: "wide", Keys: "n" },
  lasting: { Prefix: "", Size: "wide", Keys: "n" },
};

function TopKeys({ seen }: Panel) {
  const [list, tools] = useChoice({
    biggest: "Biggest",
    hottest: "Hottest",
    tags: "Tags",
    lasting: "No expiry",
  });
  const lines = seen.keys[list];
  const isEmpty = lines.length === 0 && seen.silent.length === 0;
  const missing =
    seen.missing[list === "hottest" ? list : "keys"] ?? (isEmpty ? "None found." : undefined);
  const hint = list === "hottest" ? "" : seenShare(seen);
  return (
    <Card title="Keys" hint={hint} tools={tools} missing={missing}>
      <Unanswered seen={seen} what="keys" />
      <Table class="keys" heads={KEY_HEADS[list]}>
        {lines.map(({ id, name, hue, what, figure, exact, pattern }) => (
          <tr key={id ?? name} style={tint(hue)}>
            <td class="fill">
              <button type="button" class="name" onClick={() => showKeys(pattern, id)}>
                <i class="hue" />
                <Name id={id} name={name} />
              </button>
            </td>
            <td class="soft wide">{what}</td>
            <td class="n" title={exact}>
              {figure}
            </td>
          </tr>
        ))}
      </Table>
    </Card>
  );
}

/** Who writes a scope now, and its state. Members remember an owner that cannot write. */
function writerOf({ nodes }: Seen, { owner, state }: Seen["scopes"][number]): [string, string] {
  const node = nodes.find(({ name }) => name === owner);
  if (node?.lacksQuorum || nodes.every(({ isUp, lacksQuorum }) => !isUp || lacksQuorum))
    return ["nobody", "no quorum"];
  if (node?.isUp === false) return ["unknown", `${owner} does not answer`];
  return owner ? [owner, state ?? "stable"] : ["nobody", "no owner"];
}

function Scopes({ seen }: Panel) {
  const rows = [...seen.scopes, ...(seen.otherKeys ? [seen.otherKeys] : [])].map(
    (scope) => [scope, ...writerOf(seen, scope)] as const,
  );
  return (
    <Card title="Scopes" hint="who writes which keys">
      <Table
        heads={{
          Prefix: "",
          "Writes now": "",
          Writer: "wide",
          Fallback: "wide",
          State: "",
          Epoch: "n wide",
        }}
      >
        {rows.map(([{ prefix, writer, fallback, epoch }, owner, state]) => (
          <tr key={prefix ?? ""}>
            <td class="fill">
              {prefix === undefined ? "all other keys" : <Name name={`${visibleLine(prefix)}*`} />}
            </td>
            <td>
              <b>{owner}</b>
            </td>
            <td class="soft wide">{writer ?? "elected"}</td>
            <td class="soft wide">{prefix === undefined ? "any" : fallback || "none"}</td>
            <td>{state}</td>
            <td class="n wide">{epoch}</td>
          </tr>
        ))}
      </Table>
    </Card>
  );
}

export function Overview(panel: Panel) {
  const { seen } = panel;
  return (
    <main class="overview">
      <div class="column">
        {seen.findings.length > 0 && <Findings {...panel} />}
        {seen.slots && <SlotsPanel seen={seen} slots={seen.slots} />}
        {seen.scopes.length > 0 && <Scopes {...panel} />}
        <NodesPanel {...panel} />
        <div class="pair">
          <PaceChart {...panel} />
          <TopKeys {...panel} />
        </div>
      </div>
      <div class="column">
        <Totals {...panel} />
        <Unanswered seen={seen} what="figures" />
        {(seen.isCluster || seen.scopes.length > 0) && <RunningNow {...panel} />}
        <Card title="What happened" class="events" missing={seen.missing.events}>
          <ul>
            {seen.events.map((event) => (
              <Entry key={event.title + event.unixMs + event.detail} {...event} />
            ))}
          </ul>
          {seen.events.length === 0 && <p class="soft">Nothing so far.</p>}
        </Card>
      </div>
    </main>
  );
}
