/**
 * The pipeline of FT.AGGREGATE. Rows stream through it; GROUPBY, SORTBY and LIMIT hold some
 * back. Shards deliver them in no order, so each row carries the rank of its document.
 */
import { lowerText } from "../../base/bytes.ts";
import { claimObjects } from "../../base/working-memory.ts";
import { INDEX_FIELDS_MAX, SEARCH_DEPTH_MAX } from "../../limits.ts";
import { fieldNamed } from "../definitions/definition.ts";
import { compareRanks, type Document, type Rank } from "../index/document.ts";
import { BestItems } from "../query/best-items.ts";
import { type Columns, readRenamings, withoutAt } from "../query/columns.ts";
import type { FirstPage } from "../query/first-page.ts";
import { findPage, inOrder, type Page } from "../query/hits.ts";
import type { ScoreOptions } from "../query/scorers.ts";
import type { Traversal } from "../query/traversal.ts";
import { Allowance, identityOf, propertyOrder, type Row, type Value } from "../row-values.ts";
import { PAUSE, type Steps, UNLOCKED } from "../steps.ts";
import { badArgument, refuse, WordReader } from "../word-reader.ts";
import { parseExpression, type Scope } from "./expression.ts";
import { isTrue } from "./expression-functions.ts";
import { parseSample } from "./random-sample.ts";
import { type Accumulator, parseReducer, readDirection } from "./reducers.ts";

type Stage = {
  /** False if the row goes no further now. */
  accept(row: Row, rank: Rank): boolean;
  /** The rows that it has held back. */
  drain?(): Steps<Row[]>;
  /** With `drain`: what it holds, and the way in for that on another node, apart from the rows. */
  save?(): Steps<Held>;
  merge?(held: Held): Steps;
  /** It neither keeps nor passes on the rows that it accepts. */
  readonly consumes?: true;
  /** As the first stage, it can turn most documents away before their rows are loaded. */
  readonly gate?: {
    admits(document: Document, score: number): boolean;
    readonly page?: FirstPage | undefined;
  };
};

export type Result = { readonly total: number; readonly rows: readonly Row[] };

type Ranked = readonly [row: Row, rank: Rank];

/** What the first stage that holds rows back has on one primary of a cluster. */
export type Held = {
  readonly rows: Iterable<Ranked>;
  /** How many more rows have reached a SORTBY or LIMIT. */
  readonly dropped: number;
  /** The values of each group, followed by the state of each reducer. */
  readonly groups: readonly (readonly Value[])[];
};

type Group = { readonly values: readonly Value[]; readonly states: readonly Accumulator[] };

type Reduction = {
  readonly name: string;
  readonly words: readonly string[];
  readonly alias: string;
};

/** Redis merges the SORTBY and LIMIT between two GROUPBY into one step. */
type Arrangement = {
  readonly kind: "arrange";
  keys: string[];
  offset: number;
  count: number | null;
};

export type Step =
  | Arrangement
  | { readonly kind: "load"; readonly renamings: ReturnType<typeof readRenamings> | "*" }
  | { readonly kind: "apply"; readonly text: string; readonly alias: string }
  | { readonly kind: "filter"; readonly text: string }
  | {
      readonly kind: "group";
      readonly keys: readonly string[];
      readonly reductions: readonly Reduction[];
    };

/** The rows that a SORTBY without MAX or LIMIT keeps. */
const SORTED_DEFAULT = 10;
/** The working memory of a reducer in one group, and of its state for another node. */
const STATE_BYTES = 384;
const SAVED_STATE_BYTES = 96;

/** Reads one step; false if the next word begins none. */
export function readStep(reader: WordReader, steps: Step[]): boolean {
  if (steps.length > SEARCH_DEPTH_MAX)
    refuse(`ERR a pipeline is limited to ${SEARCH_DEPTH_MAX} steps`);
  if (reader.take("LOAD"))
    steps.push({ kind: "load", renamings: reader.take("*") ? "*" : readRenamings(reader, "LOAD") });
  else if (reader.take("FILTER")) steps.push({ kind: "filter", text: reader.text("FILTER") });
  else if (reader.take("APPLY")) {
    const text = reader.text("APPLY");
    steps.push({ kind: "apply", text, alias: reader.take("AS") ? reader.text("AS") : text });
  } else if (reader.take("GROUPBY")) steps.push(readGroup(reader));
  else if (reader.take("SORTBY")) {
    const step = arrangementOf(steps);
    if (step.keys.length > 0)
      refuse("Multiple SORTBY steps are not allowed. Sort multiple fields in a single step");
    step.keys = reader.list("SORTBY", INDEX_FIELDS_MAX);
    const most = reader.take("MAX") ? reader.integer("MAX") || null : step.count;
    // LIMIT 0 0 asks only for the count, wherever it stands.
    if (step.count !== 0) step.count = most;
    // Without keys or a count, it neither sorts nor limits.
    if (step.keys.length === 0 && step.count === null) steps.splice(steps.indexOf(step), 1);
  } else if (reader.take("LIMIT")) {
    const step = arrangementOf(steps);
    step.offset = reader.integer("LIMIT");
    step.count = reader.integer("LIMIT");
  } else return false;
  return true;
}

function arrangementOf(steps: Step[]): Arrangement {
  const last = steps.findLast(({ kind }) => kind === "arrange" || kind === "group");
  if (last?.kind === "arrange") return last;
  const step: Arrangement = { kind: "arrange", keys: [], offset: 0, count: null };
  steps.push(step);
  return step;
}

export function checkLimit(
  { count, offset }: Pick<Arrangement, "count" | "offset">,
  most: number,
): void {
  if ((count ?? 0) > most) refuse(`LIMIT exceeds maximum of ${most}`);
  if (offset > most) refuse(`OFFSET exceeds maximum of ${most}`);
}

/** Makes the steps return at most `most` rows, or refuses a LIMIT that asks for more. */
export function limitRows(steps: Step[], most: number): void {
  if (most === Infinity) return;
  for (const step of steps) if (step.kind === "arrange") checkLimit(step, most);
  const hasOwn = steps.findLast(({ kind }) => kind === "arrange" || kind === "group")?.kind;
  const last = arrangementOf(steps);
  const wanted = last.count ?? (hasOwn === "arrange" ? SORTED_DEFAULT : most);
  last.count = Math.min(wanted, most - last.offset);
}

/** Ends the steps with the default LIMIT, unless they have their own. */
export function withLimit(steps: readonly Step[]): Step[] {
  const limited = [...steps];
  arrangementOf(limited);
  return limited;
}

function readGroup(reader: WordReader): Step {
  const keys = reader.list("GROUPBY", INDEX_FIELDS_MAX);
  const reductions: Reduction[] = [];
  while (reader.take("REDUCE")) {
    const name = reader.keyword("REDUCE");
    const words = reader.list(name);
    const made = lowerText(`__generated_alias${name}${words.map(withoutAt).join(",")}`);
    reductions.push({ name, words, alias: reader.take("AS") ? reader.text("AS") : made });
  }
  return { kind: "group", keys, reductions };
}

export class Aggregation implements Scope {
  readonly parameters: ReadonlyMap<string, string>;
  private readonly traversal: Traversal;
  private readonly columns: Columns;
  private readonly allowance: Allowance = new Allowance();
  private readonly stages: Stage[] = [];
  private readonly computed: Set<string> = new Set();
  private readonly rows: Ranked[] = [];
  private isGrouped = false;
  /** The rows that have reached the SORTBY or LIMIT after the last GROUPBY. */
  private arranged: { rows: number } | null = null;

  constructor(traversal: Traversal, columns: Columns, parameters: ReadonlyMap<string, string>) {
    this.traversal = traversal;
    this.columns = columns;
    this.parameters = parameters;
  }

  need(name: string): void {
    const { columns, computed, isGrouped } = this;
    if (computed.has(name) || (!isGrouped && columns.readings.has(name))) return;
    const reading = isGrouped ? null : columns.property(name);
    if (reading !== null) columns.readings.set(name, reading);
    else if (isGrouped || !columns.hasAll)
      refuse(`Property \`${name}\` not loaded nor in pipeline`);
  }

  private property(written: string): string {
    this.need(withoutAt(written));
    return withoutAt(written);
  }

  /** Redis loads a field for grouping and sorting, but for an expression only if it is SORTABLE. */
  private needLoaded(name: string): void {
    const { columns, computed } = this;
    const field = fieldNamed(columns.definition, name);
    const isKnown = computed.has(name) || columns.readings.has(name) || columns.hasAll;
    if (!isKnown && field?.flags.has("SORTABLE") === false)
      refuse(`Property \`${name}\` not loaded nor in pipeline`);
    this.need(name);
  }

  /** With `isStrict`, an expression may use only the fields that Redis would have loaded. */
  add(step: Step, isStrict = false): void {
    const { columns, parameters, stages, traversal } = this;
    if (step.kind === "load") {
      if (this.isGrouped) refuse("LOAD cannot be applied after projectors or reducers");
      if (step.renamings === "*") columns.hasAll = true;
      else for (const renaming of step.renamings) columns.add(renaming);
    } else if (step.kind === "group") stages.push(this.grouping(step.keys, step.reductions));
    else if (step.kind === "arrange") stages.push(this.arranging(step));
    else {
      const expression = parseExpression(
        step.text,
        isStrict ? { parameters, need: (name) => this.needLoaded(name) } : this,
      );
      if (step.kind === "apply") this.computed.add(step.alias);
      stages.push({
        accept(row) {
          traversal.spend(step.text.length >> 3);
          if (step.kind === "filter") return isTrue(expression(row));
          new Allowance().take(row.set(step.alias, expression(row)));
          return true;
        },
      });
    }
  }

  private arranging({ count, keys, offset }: Arrangement): Stage {
    const { allowance, columns, traversal } = this;
    const seen = { rows: 0 };
    this.arranged = seen;
    const order: { name: string; direction: number }[] = [];
    for (const reader = new WordReader(keys); reader.hasMore;) {
      const name = this.property(reader.text("SORTBY"));
      order.push({ name, direction: readDirection(reader) });
    }
    const ofTies = order.at(-1)?.direction ?? 1;
    const size = offset + (count ?? SORTED_DEFAULT);
    const compare = (a: Ranked, b: Ranked): number => {
      for (const { direction, name } of order) {
        const result = propertyOrder(a[0].get(name), b[0].get(name), direction);
        if (result !== 0) return result;
      }
      return ofTies * compareRanks(a[1], b[1]);
    };
    const best = new BestItems<Ranked>(size, compare);
    const sortKeys: Row = new Map();
    const admits = (document: Document, score: number): boolean => {
      const { threshold } = best;
      // LOAD * may replace any sort key.
      if (size > 0 && (threshold === undefined || (columns.hasAll && order.length > 0)))
        return true;
      for (const { name } of size > 0 ? order : []) {
        const value = columns.readings.get(name)!(document, score);
        if (value === undefined) sortKeys.delete(name);
        else sortKeys.set(name, value);
      }
      if (size > 0 && compare([sortKeys, document.rank], threshold!) < 0) return true;
      seen.rows++;
      return false;
    };
    const page = {
      size,
      field: null,
      direction: 1,
      last: () => (size === 0 ? "" : best.threshold?.[1]),
      count: (matches: number) => void (seen.rows += matches),
    };
    return {
      gate: { admits, page: order.length === 0 ? page : undefined },
      accept(row, rank) {
        seen.rows++;
        const dropped = best.add([allowance.take(row), rank]);
        if (dropped !== undefined) allowance.release(dropped[0]);
        return false;
      },
      *drain() {
        return (yield* inOrder(traversal, best)).slice(offset).map(([row]) => row);
      },
      *save() {
        const rows = yield* inOrder(traversal, best);
        return { rows, dropped: seen.rows - rows.length, groups: [] };
      },
      *merge({ dropped }) {
        seen.rows += dropped;
        yield UNLOCKED;
      },
    };
  }

  private grouping(written: readonly string[], reductions: readonly Reduction[]): Stage {
    const { allowance, computed, traversal } = this;
    const keys = written.map((key) => this.property(key));
    const makers = reductions.map(({ name, words }) => {
      const reader = new WordReader(words);
      const property = (): string => this.property(reader.text(name));
      const make =
        name === "RANDOM_SAMPLE"
          ? parseSample(reader, property(), allowance, traversal.indexes.store.random)
          : parseReducer(name, reader, property, allowance);
      return reader.hasMore ? badArgument(name, "Too many arguments") : make;
    });
    const names = [...keys, ...reductions.map(({ alias }) => alias)];
    this.isGrouped = true;
    this.arranged = null;
    computed.clear();
    for (const name of names) computed.add(name);
    const groups = new Map<string, Group>();
    const groupOf = (values: readonly Value[]): Group => {
      const identity = identityOf(values);
      let group = groups.get(identity);
      if (group === undefined) {
        allowance.take([identity, values, makers.map(() => [])]);
        claimObjects(STATE_BYTES * makers.length);
        groups.set(identity, (group = { values, states: makers.map((make) => make()) }));
      }
      return group;
    };
    const add = ({ states }: Group, row: Row, rank: Rank): void => {
      for (const state of states) state.add(row, rank);
      traversal.spend(names.length);
    };
    // With at most one key, a plain value finds its group without an identity.
    const byValue = new Map<Value, Group>();
    return {
      consumes: true,
      ...sharing(traversal, groups, groupOf),
      accept(row, rank) {
        const value = keys.length === 0 ? null : (row.get(keys[0]!) ?? null);
        if (keys.length > 1 || (typeof value === "object" && value !== null)) {
          for (const values of combinations(row, keys)) add(groupOf(values), row, rank);
          return false;
        }
        let group = byValue.get(value);
        if (group === undefined) byValue.set(value, (group = groupOf(keys.map(() => value))));
        add(group, row, rank);
        return false;
      },
      *drain() {
        const rows: Row[] = [];
        for (const { states, values } of groups.values()) {
          const all = [...values, ...states.map((state) => state.result())];
          rows.push(allowance.take(new Map(all.map((value, i) => [names[i]!, value]))));
          if (traversal.spend(2 * names.length)) yield PAUSE;
        }
        return rows;
      },
    };
  }

  private push(row: Row, rank: Rank, first: number): void {
    const { stages } = this;
    this.traversal.spend(2 + stages.length);
    for (let n = first; n < stages.length; n++) if (!stages[n]!.accept(row, rank)) return;
    this.rows.push([this.allowance.take(row), rank]);
  }

  *run(scoring: ScoreOptions | null): Steps<Result> {
    if (this.traversal.query.nearest !== null)
      return yield* this.runOn((yield* this.findNeighbors(scoring)).hits.map(({ row }) => row!));
    yield this.feed(scoring);
    return yield* this.runOn([]);
  }

  /** The rows of a query with KNN, nearest first. */
  findNeighbors(scoring: ScoreOptions | null): Steps<Page> {
    const { columns, traversal } = this;
    const load = columns.load.bind(columns);
    return findPage(traversal, {
      offset: 0,
      count: Infinity,
      scoring,
      keys: null,
      sort: null,
      load,
    });
  }

  private feed(scoring: ScoreOptions | null): Steps {
    const { columns, traversal } = this;
    const spare = this.stages[0]?.consumes && new Map();
    const gate = this.stages[0]?.gate;
    const visit = (document: Document, score: number): void => {
      if (gate === undefined || gate.admits(document, score))
        this.push(columns.load(document, score, spare), document.rank, 0);
    };
    return traversal.run({ visit, reach: () => Infinity, page: gate?.page }, scoring);
  }

  /** On one of several primaries: runs a query without KNN as far as its own rows allow. */
  *runHead(scoring: ScoreOptions | null): Steps<Held> {
    yield this.feed(scoring);
    yield UNLOCKED;
    const holder = this.stages.find(({ save }) => save !== undefined);
    return holder ? yield* holder.save!() : { rows: this.rows, dropped: 0, groups: [] };
  }

  /** Goes on from the `runHead` of all primaries. It needs no shard. */
  *runTail(parts: readonly Held[]): Steps<Result> {
    const { stages, traversal } = this;
    const holder = stages.find(({ save }) => save !== undefined);
    const first = holder ? stages.indexOf(holder) : stages.length;
    for (const part of parts) {
      for (const [row, rank] of part.rows) {
        if (traversal.spend(4)) yield PAUSE;
        this.push(row, rank, first);
      }
      if (holder) yield* holder.merge!(part);
    }
    return yield* this.runOn([]);
  }

  /** Sends rows that are loaded already through the pipeline, in their order, and ends it. */
  *runOn(loaded: readonly Row[]): Steps<Result> {
    const { rows, traversal } = this;
    yield UNLOCKED;
    for (const [rank, row] of loaded.entries()) {
      if (traversal.spend(1)) yield PAUSE;
      this.push(row, rank, 0);
    }
    for (const [n, stage] of this.stages.entries()) {
      for (const [rank, row] of (stage.drain === undefined ? [] : yield* stage.drain()).entries()) {
        if (traversal.spend(1)) yield PAUSE;
        this.allowance.release(row);
        this.push(row, rank, n + 1);
      }
    }
    rows.sort((a, b) => compareRanks(a[1], b[1]));
    return { total: this.arranged?.rows ?? rows.length, rows: rows.map(([row]) => row) };
  }
}

function sharing(
  traversal: Traversal,
  groups: ReadonlyMap<string, Group>,
  groupOf: (values: readonly Value[]) => Group,
): Required<Pick<Stage, "save" | "merge">> {
  return {
    *save() {
      const saved: Value[][] = [];
      for (const { states, values } of groups.values()) {
        claimObjects(SAVED_STATE_BYTES * (1 + states.length));
        saved.push([values, ...states.map((state) => state.save())]);
        if (traversal.spend(2 + 2 * states.length)) yield PAUSE;
      }
      return { rows: [], dropped: 0, groups: saved };
    },
    *merge(held) {
      for (const [values, ...saved] of held.groups as Value[][][]) {
        for (const [n, state] of groupOf(values!).states.entries()) state.merge(saved[n]!);
        if (traversal.spend(2 + 2 * saved.length)) yield PAUSE;
      }
    },
  };
}

/** A row with a list in a key belongs to the group of each element. */
function combinations(row: Row, keys: readonly string[]): Value[][] {
  const allowance = new Allowance();
  let all: Value[][] = [[]];
  for (const key of keys) {
    const value = row.get(key) ?? null;
    if (!Array.isArray(value)) for (const values of all) values.push(allowance.take(value));
    else
      all = all.flatMap((values) =>
        (value.length === 0 ? [null] : value).map((one) => allowance.take([...values, one])),
      );
  }
  return all;
}
