/**
 * A compaction rule is a link in both directions. The source has a list of rules, each with the key
 * of its destination and its open bucket. The destination has the key of its source.
 *
 * As in Redis, deleting or replacing one key does not touch the other. So a link counts only while
 * both ends name each other, and the next write that follows a broken one removes it.
 */
import type { Args } from "../../base/args.ts";
import type { LinkedKeys } from "../../keyspace/indexes/linked-keys.ts";
import { setValueWord, valueWord } from "../../keyspace/values/large-value.ts";
import type { Heap } from "../../memory/heap.ts";
import { H_HAS_LINKS } from "../../memory/layout.ts";
import { Aggregate, fieldsOf, STATE_NUMBERS } from "./aggregate.ts";
import { addKey, doubleIn, setDouble, spells } from "./blocks.ts";
import type { Call } from "./call.ts";
import { RULES, type Series, SOURCE } from "./series.ts";

/** Words of a rule's block. */
export const NEXT = 0;
export const DESTINATION = 1;
const AGGREGATOR = 2;
const HAS_SAMPLES = 3;
/** Doubles. */
const DURATION = 4;
const ALIGNMENT = 6;
const START = 8;
const STATE = 10;

/** The `start` of a rule that has seen no sample. */
export const NO_BUCKET = -1;

function stateWords(aggregator: number): number {
  return 2 * fieldsOf(aggregator).length;
}

/** A copy of a rule, without its destination. */
export class Rule {
  duration = 0;
  alignment = 0;
  /** Of the open bucket, which has the source's last sample. Never negative for a bucket. */
  start: number = NO_BUCKET;
  readonly bucket: Aggregate = new Aggregate(0);

  static of(aggregator: number, duration: number, alignment: number): Rule {
    const rule = Object.assign(new Rule(), { duration, alignment });
    rule.bucket.begin(aggregator);
    return rule;
  }

  read(heap: Heap, block: number): this {
    const { bucket } = this;
    bucket.aggregator = valueWord(heap, block, AGGREGATOR);
    bucket.hasSamples = valueWord(heap, block, HAS_SAMPLES) !== 0;
    this.duration = doubleIn(heap, block, DURATION);
    this.alignment = doubleIn(heap, block, ALIGNMENT);
    this.start = doubleIn(heap, block, START);
    const words = stateWords(bucket.aggregator);
    for (let n = 0; n < STATE_NUMBERS; n++)
      bucket.state[n] = 2 * n < words ? doubleIn(heap, block, STATE + 2 * n) : 0;
    return this;
  }

  write({ heap, log }: Series, block: number): void {
    const { aggregator, hasSamples, state } = this.bucket;
    const words = stateWords(aggregator);
    log.save(block, AGGREGATOR, STATE + words - AGGREGATOR);
    setValueWord(heap, block, AGGREGATOR, aggregator);
    setValueWord(heap, block, HAS_SAMPLES, Number(hasSamples));
    setDouble(heap, block, DURATION, this.duration);
    setDouble(heap, block, ALIGNMENT, this.alignment);
    setDouble(heap, block, START, this.start);
    for (let n = 0; 2 * n < words; n++) setDouble(heap, block, STATE + 2 * n, state[n]!);
  }
}

/** The blocks of all rules, also of broken ones. */
export function rulesOf(heap: Heap, head: number): number[] {
  const rules: number[] = [];
  for (let rule = valueWord(heap, head, RULES); rule !== 0; rule = valueWord(heap, rule, NEXT))
    rules.push(rule);
  return rules;
}

export function addDestinations(heap: Heap, head: number, into: LinkedKeys): void {
  for (let rule = valueWord(heap, head, RULES); rule !== 0; rule = valueWord(heap, rule, NEXT))
    addKey(heap, valueWord(heap, rule, DESTINATION), into);
}

export function keyOf({ args, i }: Series): Uint8Array {
  return args!.source(i).subarray(args!.start[i]!, args!.end[i]!);
}

/** Adds a rule after the one in block `last`, or as the first. Returns its block. */
export function addRule(source: Series, rule: Rule, destination: Uint8Array, last: number): number {
  const { heap, log } = source;
  const block = log.allocate(source, 4 * (STATE + stateWords(rule.bucket.aggregator)));
  setValueWord(heap, block, NEXT, 0);
  setValueWord(heap, block, DESTINATION, 0);
  source.setText(block, DESTINATION, destination);
  rule.write(source, block);
  if (last === 0) log.set(source.head, RULES, block);
  else log.set(last, NEXT, block);
  heap.control[H_HAS_LINKS] = 1;
  return block;
}

export function setSource(destination: Series, source: Uint8Array | null): void {
  destination.setText(destination.head, SOURCE, source);
  if (source !== null) destination.heap.control[H_HAS_LINKS] = 1;
}

export function link(source: Series, destination: Series, rule: Rule): void {
  addRule(source, rule, keyOf(destination), rulesOf(source.heap, source.head).at(-1) ?? 0);
  setSource(destination, keyOf(source));
}

export function removeRule(source: Series, rule: number): void {
  const { head, heap, log } = source;
  const rules = rulesOf(heap, head);
  const previous = rules[rules.indexOf(rule) - 1];
  log.set(previous ?? head, previous === undefined ? RULES : NEXT, valueWord(heap, rule, NEXT));
  log.free(source, valueWord(heap, rule, DESTINATION));
  log.free(source, rule);
}

/** The source's rule that names key `i`, or 0. */
export function ruleFor({ head, heap }: Series, args: Args, i: number): number {
  const isFor = (rule: number): boolean =>
    spells(heap, valueWord(heap, rule, DESTINATION), args, i);
  return rulesOf(heap, head).find(isFor) ?? 0;
}

/** Whether a series names another as its source. */
export function isFedBy(
  destination: Series,
  { args, heap, i }: Pick<Series, "args" | "heap" | "i">,
): boolean {
  const source = destination.word(SOURCE);
  return source !== 0 && spells(heap, source, args!, i);
}

/** Opens the destination of a rule of `call.own` as `call.peer`; null if the link is broken. */
export function openDestination(call: Call, rule: number): Series | null {
  const { own } = call;
  const peer = call.openPeer(valueWord(own.heap, rule, DESTINATION));
  return peer !== null && peer.head !== own.head && isFedBy(peer, own) ? peer : null;
}

/** Opens the source of `call.own` as `call.peer`, and returns its rule; 0 without a whole link. */
export function openSource(call: Call): number {
  const { own } = call;
  const peer = own.word(SOURCE) === 0 ? null : call.openPeer(own.word(SOURCE));
  return peer === null || peer.head === own.head ? 0 : ruleFor(peer, own.args!, own.i);
}

/** Leaves their other ends broken. */
export function removeLinks(series: Series): void {
  setSource(series, null);
  for (const rule of rulesOf(series.heap, series.head)) removeRule(series, rule);
}

/** Removes the broken links of `call.own`. */
export function removeBrokenLinks(call: Call): void {
  const { own } = call;
  if (openSource(call) === 0) setSource(own, null);
  for (const rule of rulesOf(own.heap, own.head))
    if (openDestination(call, rule) === null) removeRule(own, rule);
}

/** Makes the other ends of the links of `call.own` name key `j`, which it is about to get. */
export function renameLinks(call: Call, args: Args, j: number): void {
  const { own, peer } = call;
  const name = args.take(j);
  /** A series that has the new key is about to be replaced. */
  const stays = (): boolean => !args.isSameAs(j, peer.args!, peer.i);
  removeBrokenLinks(call);
  const feeding = openSource(call);
  if (feeding !== 0 && stays()) {
    call.willChange(peer.args!, "");
    const replaced = ruleFor(peer, args, j);
    if (replaced !== 0) removeRule(peer, replaced);
    peer.setText(feeding, DESTINATION, name);
  }
  for (const rule of rulesOf(own.heap, own.head)) {
    if (openDestination(call, rule) === null || !stays()) continue;
    call.willChange(peer.args!, "");
    setSource(peer, name);
  }
}
