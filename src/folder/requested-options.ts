/** What a caller asks of a folder's server, and how that compares with the server that runs. */
import { StoreError } from "../api/errors.ts";
import type { Directives, FolderAddress } from "../env/files/folder-address.ts";

/** Values are as CONFIG GET shows them. */
export type NamedOption = {
  readonly directive: string;
  /** As the caller writes it: `maxmemoryPolicy` or `--maxmemory-policy`. */
  readonly label: string;
  readonly text: string;
  /** The default of a folder's server. */
  readonly standard: string;
  readonly isSecret: boolean;
};

/** Tools and automatic restarts have none: they take any server as it is. */
export type RequestedOptions = {
  /** All options of a server that has no other caller. Null for those of the last start. */
  readonly directives: Directives | null;
  readonly named: readonly NamedOption[];
};

/** Callers depend on these to find the server and its data, so no restart can change them. */
const IDENTITY: readonly string[] = [
  "appenddirname",
  "appendfilename",
  "appendonly",
  "dbfilename",
  "port",
  "requirepass",
];

/** Directives are compared as text, so their order is fixed. */
export function inOrder(directives: Directives): Directives {
  return Object.fromEntries(Object.entries(directives).sort());
}

export function keptValue({ directives }: FolderAddress, option: NamedOption): string {
  return directives[option.directive] ?? option.standard;
}

export function hasOptions(address: FolderAddress, { directives }: RequestedOptions): boolean {
  if (directives === null) return true;
  const isSame = JSON.stringify(address.directives) === JSON.stringify(directives);
  return isSame && Object.keys(address.pending).length === 0;
}

export function changeableOptions({ named }: RequestedOptions): NamedOption[] {
  return named.filter(({ directive }) => !IDENTITY.includes(directive));
}

/** Throws if the caller means another address or other files than the server has. */
export function checkIdentity(
  dir: string,
  address: FolderAddress,
  { named }: RequestedOptions,
): void {
  const chosen: Directives = { port: String(address.port), requirepass: address.password };
  const differences = named.flatMap((option) => {
    const { directive, isSecret, label, text } = option;
    const kept = keptValue(address, option);
    const actual = chosen[directive] ?? kept;
    if (!IDENTITY.includes(directive) || text === kept || text === actual) return [];
    const values = isSecret ? "another value" : `"${actual}", not "${text}"`;
    return [`${label}: the server of ${dir} runs with ${values}`];
  });
  if (differences.length === 0) return;
  const way = "Give all callers the same value, or end the other callers first";
  throw new StoreError(`OPTION ${differences.join("; ")}. ${way}`);
}
