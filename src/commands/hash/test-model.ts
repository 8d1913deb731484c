/**
 * A minimal model of hashes, for tests. The order of fields is that of Redis's small hashes. Texts
 * have one character per byte.
 */

/** `ms` is the unix time at which it expires, 0 if never. */
export type ModelField = { name: string; value: string; ms: number };

export class HashModel {
  readonly hashes: Map<string, ModelField[]> = new Map();
  now = 0;

  /** The unexpired fields. */
  fields(key: string): ModelField[] {
    return (this.hashes.get(key) ?? []).filter(({ ms }) => ms === 0 || ms >= this.now);
  }

  field(key: string, name: string): ModelField | undefined {
    return this.fields(key).find((field) => field.name === name);
  }

  /** Sets a value; without `ms` the field keeps its TTL. True if it is new. */
  set(key: string, name: string, value: string, ms?: number): boolean {
    const fields = this.fields(key);
    const field = fields.find((one) => one.name === name);
    if (field === undefined) fields.push({ name, value, ms: 0 });
    else field.value = value;
    this.hashes.set(key, fields);
    if (ms !== undefined && (ms !== 0 || (field?.ms ?? 0) !== 0)) this.setTime(key, name, ms);
    return field === undefined;
  }

  /**
   * As in Redis, the field moves before the first with an equal or later expiry; no TTL sorts last.
   */
  setTime(key: string, name: string, ms: number): void {
    const fields = this.fields(key);
    const field = fields.find((one) => one.name === name)!;
    field.ms = ms;
    const others = fields.filter((one) => one !== field);
    const before = ms === 0 ? -1 : others.findIndex((one) => one.ms === 0 || one.ms >= ms);
    others.splice(before < 0 ? others.length : before, 0, field);
    this.hashes.set(key, others);
  }

  /** True if the field was there. */
  remove(key: string, name: string): boolean {
    const fields = this.fields(key);
    const others = fields.filter((one) => one.name !== name);
    if (others.length === 0) this.hashes.delete(key);
    else this.hashes.set(key, others);
    return others.length < fields.length;
  }
}
