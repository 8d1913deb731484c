const warned = new Set<string>();

/** Like `warnApplication`, but each text is shown once. */
export function warnOnce(text: string): void {
  if (!warned.has(text)) process.emitWarning(text, "ZeroHopWarning");
  warned.add(text);
}
