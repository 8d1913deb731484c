/** What some types show beside their rows: a test of an item, and a stream's consumer groups. */
import { useEffect, useState } from "preact/hooks";
import { counted, duration, grouped } from "../../tool/wording.ts";
import type { Place, StreamGroup } from "../picture.ts";
import { Form } from "./action.tsx";
import { Button, Name, Table } from "./parts.tsx";
import { post, usePages } from "./requests.ts";

export function ItemTest({ place, label }: { place: Place; label: string }) {
  const [answer, setAnswer] = useState("");
  const send = (field: (name: string) => string): Promise<void> =>
    post("test", { ...place, item: field("item") }).then(setAnswer);
  return (
    <Form class="ask" onSend={send}>
      <input
        name="item"
        aria-label={label}
        placeholder={label}
        autocomplete="off"
        onInput={() => setAnswer("")}
      />
      <button type="submit" class="button">
        Test
      </button>
      {answer && (
        <p class="whole" role="status">
          {answer}
        </p>
      )}
    </Form>
  );
}

function Pending({ place, group }: { place: Place; group: StreamGroup }) {
  const { pages, error, more } = usePages((cursor) =>
    post("pending", { ...place, group: group.id, cursor }),
  );
  return (
    <>
      <p class="missing">
        {error || `${counted(group.pending, "pending entry", "pending entries")} of ${group.name}`}
      </p>
      {group.pending > 0 && (
        <Table class="fields" heads={{ Entry: "", Consumer: "", Idle: "n", Deliveries: "n" }}>
          {pages
            .flatMap(({ entries }) => entries)
            .map(({ consumer, deliveries, id, idleMs }) => (
              <tr key={id}>
                <td>
                  <code>{id}</code>
                </td>
                <td>
                  <code>{consumer}</code>
                </td>
                <td class="n">{duration(idleMs)}</td>
                <td class="n">{grouped(deliveries)}</td>
              </tr>
            ))}
        </Table>
      )}
      {more && <Button onClick={more}>More pending entries</Button>}
    </>
  );
}

export function StreamGroups({ place }: { place: Place }) {
  const [groups, setGroups] = useState<readonly StreamGroup[]>([]);
  const [error, setError] = useState("");
  const [chosen, choose] = useState<StreamGroup | null>(null);
  useEffect(
    () => void post("groups", place).then(setGroups, ({ message }) => setError(message)),
    [],
  );
  if (groups.length === 0) return error ? <p class="missing">{error}</p> : null;
  return (
    <>
      <Table
        class="keys fields"
        heads={{
          Group: "",
          Consumers: "n wide",
          Pending: "n",
          Lag: "n",
          "Last delivered": "n wide",
        }}
      >
        {groups.map((group) => (
          <tr key={group.id} aria-current={group === chosen}>
            <td class="fill">
              <button
                type="button"
                class="name"
                onClick={() => choose(group === chosen ? null : group)}
              >
                <Name {...group} />
              </button>
            </td>
            <td class="n wide">{grouped(group.consumers)}</td>
            <td class="n">{grouped(group.pending)}</td>
            <td class="n">{group.lag === null ? "unknown" : grouped(group.lag)}</td>
            <td class="n wide">
              <code>{group.lastDelivered}</code>
            </td>
          </tr>
        ))}
      </Table>
      {chosen && <Pending key={chosen.id} place={place} group={chosen} />}
    </>
  );
}
