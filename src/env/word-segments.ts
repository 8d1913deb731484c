/** Splits Chinese into words, by the dictionary of the runtime's ICU. */

let segmenter: Intl.Segmenter | undefined;

export function chineseSegments(text: string): Iterable<Intl.SegmentData> {
  segmenter ??= new Intl.Segmenter("zh", { granularity: "word" });
  return segmenter.segment(text);
}
