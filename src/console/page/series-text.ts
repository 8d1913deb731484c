/** The times and the ticks of a time series. */

/** From 1973 to 5138. Any other timestamp is probably not in Unix milliseconds. */
const [DATES_FROM, DATES_TO] = [1e11, 1e14];

/** Empty for a timestamp that is no date. */
export function dateText(time: number): string {
  if (time < DATES_FROM || time >= DATES_TO) return "";
  return `${new Date(time).toISOString().slice(0, 19).replace("T", " ")} UTC`;
}

/** Up to six round values within a range: multiples of 1, 2 or 5 times a power of ten. */
export function ticksBetween(min: number, max: number): number[] {
  const fifth = max / 5 - min / 5;
  const power = 10 ** Math.floor(Math.log10(fifth));
  const step = power * ([1, 2, 5].find((factor) => factor * power >= fifth) ?? 10);
  const ticks = [0, 1, 2, 3, 4, 5]
    .map((n) => Number(((Math.ceil(min / step) + n) * step).toPrecision(15)))
    .filter((tick) => tick >= min && tick <= max);
  return ticks.length > 0 ? [...new Set(ticks)] : [min];
}
