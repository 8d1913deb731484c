/** Numbers and tables as people read them. The console's page uses these too. */

/** 83,400 */
export function grouped(n: number | bigint): string {
  return String(typeof n === "bigint" ? n : Math.round(n)).replace(/\B(?=(\d{3})+$)/g, ",");
}

/** "1 slot", "1,386 slots" */
export function counted(n: number, one: string, many = `${one}s`): string {
  return `${grouped(n)} ${n === 1 ? one : many}`;
}

function scaled(n: number, step: number, units: readonly string[]): string {
  let unit = 0;
  for (; n >= 999.5 && unit < units.length - 1; unit++) n /= step;
  return `${unit === 0 ? Math.round(n) : Number(n.toPrecision(3))} ${units[unit]}`.trim();
}

/** 2.75 GB, in the powers of 1024 that `maxmemory 4gb` means. */
export function size(bytes: number): string {
  return scaled(bytes, 1024, ["B", "KB", "MB", "GB", "TB"]);
}

/** 5.43 M */
export function amount(n: number): string {
  return scaled(n, 1000, ["", "k", "M", "G"]);
}

export function duration(ms: number): string {
  if (ms < 995) return `${Number(ms.toPrecision(2))} ms`;
  if (ms < 99_500) return `${Number((ms / 1000).toPrecision(2))} s`;
  return ms < 6_000_000 ? `${Math.round(ms / 60_000)} min` : `${Math.round(ms / 3_600_000)} h`;
}

export function sum<Item>(items: readonly Item[], value: (item: Item) => number): number {
  return items.reduce((total, item) => total + value(item), 0);
}

/** Lines with aligned columns. `align` has an "l" or "r" for each column. */
export function table(align: string, rows: readonly (readonly string[])[]): string[] {
  const widths = [...align].map((_, i) => Math.max(...rows.map((row) => row[i]?.length ?? 0)));
  const pad = (cell: string, i: number): string =>
    align[i] === "r" ? cell.padStart(widths[i]!) : cell.padEnd(widths[i]!);
  return rows.map((row) => `  ${row.map(pad).join("  ")}`.trimEnd());
}
