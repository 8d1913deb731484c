/** Data that a test hands to the runner, as diagnostics of the form `@kind JSON`. */

export type Noting = { diagnostic(message: string): void };

export function note(t: Noting, kind: string, data: unknown): void {
  t.diagnostic(`@${kind} ${JSON.stringify(data)}`);
}

export function isForRunner(diagnostic: string): boolean {
  return /^@[a-z]+ /.test(diagnostic);
}

export function notesOf<Data>(kind: string, diagnostics: readonly string[]): Data[] {
  const prefix = `@${kind} `;
  return diagnostics
    .filter((text) => text.startsWith(prefix))
    .map((text) => JSON.parse(text.slice(prefix.length)) as Data);
}
