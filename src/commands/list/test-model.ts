/** An array-based model of Redis's list commands, for tests. Replies are RESP2. */
import { bulk, error, integer, NIL, OK } from "../test-store.ts";

const NIL_ARRAY = "*-1\r\n";

export function array(items: readonly string[]): string {
  return `*${items.length}\r\n${items.join("")}`;
}

export class ListModel {
  lists: Map<string, string[]> = new Map();

  copy(): ListModel {
    const copy = new ListModel();
    for (const [key, list] of this.lists) copy.lists.set(key, [...list]);
    return copy;
  }

  call(name: string, key: string, ...words: string[]): string {
    const list = this.lists.get(key);
    const reply = this.#run(name, key, list ?? [], words);
    for (const [one, left] of this.lists) if (left.length === 0) this.lists.delete(one);
    return reply;
  }

  #run(name: string, key: string, list: string[], words: string[]): string {
    const isMissing = !this.lists.has(key);
    const [first = "", second = "", third = ""] = words;
    switch (name) {
      case "LPUSH":
      case "RPUSH":
        if (isMissing) this.lists.set(key, list);
        if (name === "LPUSH") list.unshift(...words.toReversed());
        else list.push(...words);
        return integer(list.length);
      case "LPOP":
      case "RPOP": {
        if (isMissing) return words.length === 0 ? NIL : NIL_ARRAY;
        const popped = popFrom(list, name === "LPOP", words.length === 0 ? 1 : Number(first));
        return words.length === 0 ? popped[0]! : array(popped);
      }
      case "LRANGE":
        return array(slice(list, Number(first), Number(second)).map(bulk));
      case "LTRIM":
        if (!isMissing) this.lists.set(key, slice(list, Number(first), Number(second)));
        return OK;
      case "LLEN":
        return integer(list.length);
      case "LINDEX": {
        const found = list.at(Number(first));
        return found === undefined ? NIL : bulk(found);
      }
      case "LSET": {
        if (isMissing) return error("ERR no such key");
        const index = Number(first) < 0 ? list.length + Number(first) : Number(first);
        if (list[index] === undefined) return error("ERR index out of range");
        list[index] = second;
        return OK;
      }
      case "LINSERT": {
        const at = list.indexOf(second);
        if (at < 0) return integer(isMissing ? 0 : -1);
        list.splice(first === "AFTER" ? at + 1 : at, 0, third);
        return integer(list.length);
      }
      case "LREM":
        return integer(remove(list, Number(first), second));
      case "LPOS":
        return positions(list, first, Number(words[2]), Number(words[4]), Number(words[6]));
      case "RENAME":
        if (isMissing) return error("ERR no such key");
        this.lists.delete(key);
        this.lists.set(first, list);
        return OK;
      case "LMOVE":
        return isMissing ? NIL : this.#move(list, first, second, third);
      default:
        throw new Error(`the model has no ${name}`);
    }
  }

  #move(list: string[], to: string, from: string, where: string): string {
    const value = from === "LEFT" ? list.shift()! : list.pop()!;
    const target = this.lists.getOrInsert(to, []);
    if (where === "LEFT") target.unshift(value);
    else target.push(value);
    return bulk(value);
  }
}

function popFrom(list: string[], isLeft: boolean, count: number): string[] {
  const taken = isLeft ? list.splice(0, count) : list.splice(Math.max(list.length - count, 0));
  return (isLeft ? taken : taken.toReversed()).map(bulk);
}

function slice(list: readonly string[], start: number, stop: number): string[] {
  const from = Math.max(start < 0 ? list.length + start : start, 0);
  const to = stop < 0 ? list.length + stop : stop;
  return from > to ? [] : list.slice(from, to + 1);
}

function remove(list: string[], count: number, value: string): number {
  let removed = 0;
  const most = count === 0 ? list.length : Math.abs(count);
  for (let n = list.length, i = count < 0 ? n - 1 : 0; n > 0 && removed < most; n--) {
    if (list[i] === value) {
      list.splice(i, 1);
      removed++;
      if (count < 0) i--;
    } else {
      i += count < 0 ? -1 : 1;
    }
  }
  return removed;
}

/** LPOS with RANK, COUNT and MAXLEN. */
function positions(
  list: readonly string[],
  value: string,
  rank: number,
  count: number,
  limit: number,
): string {
  const order = list.map((_, i) => i);
  if (rank < 0) order.reverse();
  const seen = limit === 0 ? order : order.slice(0, limit);
  const found = seen.filter((i) => list[i] === value).slice(Math.abs(rank) - 1);
  return array((count === 0 ? found : found.slice(0, count)).map(integer));
}
