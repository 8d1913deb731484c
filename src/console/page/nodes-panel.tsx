/** All nodes side by side, and how evenly the primaries share the load. */
import { amount, counted, duration, grouped, size, sum } from "../../tool/wording.ts";
import type { NodeCard } from "../picture.ts";
import { Bar, Card, type Panel, Rounded, Table, tint } from "./parts.tsx";

/** A figure this many times the mean is bold. */
const SKEW = 1.5;
const COLUMNS = [
  { title: "Slots", field: "slots", word: grouped, names: "n wide" },
  { title: "Keys", field: "keys", word: amount, names: "n" },
  { title: "Memory", field: "memory", word: size, names: "n" },
  { title: "Calls/s", field: "calls", word: amount, names: "n wide" },
] as const;

function Share({
  node,
  all,
  field,
  word,
  names,
}: { node: NodeCard; all: NodeCard[] } & (typeof COLUMNS)[number]) {
  const values = all.flatMap((each) => each[field] ?? []);
  const mean = sum(values, Number) / values.length;
  const value = node[field];
  const text = <Rounded value={value} word={word} />;
  return (
    <td class={names}>
      {value !== null && mean > 0 && value >= SKEW * mean ? <b>{text}</b> : text}
      {value !== null && all.length > 1 && (
        <Bar value={value} tick={mean} most={Math.max(...values)} />
      )}
    </td>
  );
}

export function NodesPanel({ seen, showPlan }: Panel) {
  const primaries = seen.nodes.filter(({ isPrimary, isUp }) => isPrimary && isUp);
  const columns = COLUMNS.slice(seen.slots === null ? 1 : 0);
  const hasNames = seen.nodes.some(({ name, address }) => name !== address);
  const heads = {
    Node: "",
    ...(hasNames && { Address: "wide" }),
    ...Object.fromEntries(columns.map(({ title, names }) => [title, names])),
    p99: "n wide",
  };
  return (
    <Card
      title="Nodes"
      hint={primaries.length > 1 ? "bars: share of the largest; tick: the mean" : ""}
      missing={seen.missing.nodes}
    >
      <Table class="nodes" heads={heads}>
        {seen.nodes.map((node) => (
          <tr key={node.id} class={node.isPrimary ? "primary" : "replica"} style={tint(node.hue)}>
            <td class="node">
              <span class="name">
                <i class="hue" />
                {node.name}
              </span>
            </td>
            {hasNames && (
              <td class="soft wide">
                <code>{node.address}</code>
              </td>
            )}
            {primaries.includes(node) ? (
              <>
                {columns.map((column) => (
                  <Share key={column.field} {...column} node={node} all={primaries} />
                ))}
                <td class="n wide">{node.p99 === null ? "–" : duration(node.p99)}</td>
              </>
            ) : (
              <td colSpan={columns.length + 1} class={node.isUp ? "state" : "state bad"}>
                {node.state}
                {Boolean(node.calls) && ` · ${counted(node.calls!, "call")} a second`}
                {node.isUp && seen.isCluster && (
                  <button
                    type="button"
                    class="promote"
                    aria-label={`Promote ${node.name}`}
                    onClick={() => showPlan(["failover", seen.entrance, node.address])}
                  >
                    Promote…
                  </button>
                )}
              </td>
            )}
          </tr>
        ))}
      </Table>
    </Card>
  );
}
