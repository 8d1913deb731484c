/** Search indexes, a query on one of them, and the value of a result. */
import { useState } from "preact/hooks";
import { counted, size } from "../../tool/wording.ts";
import type { IndexCard, Key } from "../picture.ts";
import { Form } from "./action.tsx";
import { type Choice, deniedText, distinctKeys, KeyTable, useValueInView } from "./key-table.tsx";
import { opening, useOpenKey } from "./open-key.ts";
import { Button, Card, DraftInput, Name, Rounded, Table, Unanswered } from "./parts.tsx";
import { post, type Seen, usePages } from "./requests.ts";
import { go, useUrl } from "./url-state.ts";
import { ValueCard } from "./value-card.tsx";

function Progress({ index: { name, progress } }: { index: IndexCard }) {
  if (progress === null) return null;
  return (
    <>
      <small>building, {Math.floor(100 * progress)} %</small>
      <progress aria-label={`Build of ${name}`} value={progress} />
    </>
  );
}

function Definition({ index, choose }: { index: IndexCard; choose(key: Key): void }) {
  const { failures, fields, lastFailure, on, prefixes } = index;
  const covered = prefixes.includes("") ? "*" : prefixes.map((prefix) => `${prefix}*`).join(" ");
  return (
    <>
      <p class="missing">
        {on === "JSON" ? "JSON documents" : "Hashes"} at <code>{covered || "*"}</code>
      </p>
      <Table class="fields" heads={{ Field: "", Type: "", From: "" }}>
        {fields.map(({ dimensions, format, identifier, name, type }) => (
          <tr key={name}>
            <td>
              <code>@{name}</code>
            </td>
            <td class="soft">{dimensions > 0 ? `${type}, ${dimensions} × ${format}` : type}</td>
            <td class="soft">
              <code>{identifier}</code>
            </td>
          </tr>
        ))}
      </Table>
      {failures > 0 && (
        <p class="failure">
          <b>{counted(failures, "failure")}.</b>{" "}
          {lastFailure && (
            <>
              The last is{" "}
              <button type="button" onClick={() => choose(lastFailure.key)}>
                <code>{lastFailure.key.name}</code>
              </button>
              : {lastFailure.reason}
            </>
          )}
        </p>
      )}
    </>
  );
}

function Results({ index, query, ...choice }: Choice & { index: IndexCard; query: string }) {
  const { id, node } = index;
  const { pages, error, more } = usePages((cursor) => post("search", { node, id, query, cursor }));
  const total = pages.at(-1)?.total;
  return (
    <>
      {error && <p role="alert">{error}</p>}
      {!error && (
        <p class="missing">
          {total === undefined ? "Looking…" : `${counted(total, "match", "matches")}.`}
          {deniedText(pages)}
        </p>
      )}
      {pages.length > 0 && <KeyTable {...choice} database={0} keys={distinctKeys(pages)} />}
      {more && (
        <p class="missing">
          <Button onClick={more}>More</Button>
        </p>
      )}
    </>
  );
}

function Query({ index, changes, ...choice }: Choice & { index: IndexCard; changes: number }) {
  // A query during a build is costly, so it waits until the visitor asks.
  const [round, setRound] = useState(index.progress === null ? 1 : 0);
  const query = useUrl("query");
  const send = (field: (name: string) => string): void => {
    go({ index: index.id, query: field("query").trim() });
    setRound(round + 1);
  };
  return (
    <>
      <Definition index={index} choose={choice.choose} />
      <Form class="ask" onSend={send}>
        <DraftInput
          name="query"
          label="Query"
          placeholder="Words, @tag:{a}, @number:[1 9], or * for all"
          value={query}
        />
        <button type="submit" class="button">
          Search
        </button>
      </Form>
      {round > 0 && (
        <Results
          key={`${round} ${changes} ${query}`}
          {...choice}
          index={index}
          query={query || "*"}
        />
      )}
    </>
  );
}

export function showIndex(id: string): void {
  go({ tab: "Indexes", index: id, query: "", ...opening("result", null) });
}

export function IndexesTab({ seen }: { seen: Seen }) {
  const wanted = useUrl("index");
  const open = useOpenKey("result", 0);
  const { choose, chosen } = open;
  const [changes, setChanges] = useState(0);
  const main = useValueInView(chosen);
  const index = seen.indexes.find(({ id }) => wanted === "" || id === wanted);
  const changed = (): void => setChanges((old) => old + 1);
  return (
    <main class="browser" ref={main}>
      <Card title="Indexes" missing={seen.missing.indexes}>
        <Unanswered seen={seen} what="indexes and documents" />
        {seen.indexes.map((each) => (
          <button
            key={`${each.node} ${each.id}`}
            type="button"
            class="index"
            aria-current={each === index}
            onClick={() => showIndex(each.id)}
          >
            <Name {...each} />
            <small>
              {counted(each.documents, "document")} · <Rounded value={each.bytes} word={size} />
            </small>
            {each.failures > 0 && <small class="failed">{counted(each.failures, "failure")}</small>}
            <Progress index={each} />
          </button>
        ))}
        {seen.indexes.length === 0 && !seen.missing.indexes && seen.silent.length === 0 && (
          <p class="soft">There is no index. FT.CREATE makes one.</p>
        )}
      </Card>
      <Card title="Search" hint={index?.name ?? ""}>
        {!index && wanted && <p class="soft">The chosen index is not listed any more.</p>}
        {index && (
          <Query
            key={`${index.node} ${index.id}`}
            index={index}
            changes={changes}
            seen={seen}
            chosen={chosen}
            choose={choose}
          />
        )}
      </Card>
      <ValueCard {...open} seen={seen} changed={changed} />
    </main>
  );
}
