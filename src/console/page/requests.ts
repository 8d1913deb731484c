/** The page's requests. The login lives only in this module's memory. */
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { type Api, Denial, STATUS } from "../picture.ts";

export type Seen = Api["view"][1];

let login = ":";

export function logIn(user: string, password: string): void {
  login = [user, password].map(encodeURIComponent).join(":");
}

export async function post<Name extends keyof Api>(
  name: Name,
  body: Api[Name][0],
): Promise<Api[Name][1]> {
  const request = {
    method: "POST",
    headers: { "X-ZeroHop-Login": login },
    body: JSON.stringify(body),
  };
  const response = await fetch(`/console/${name}`, request).catch(() => {
    throw new Denial(STATUS.failed, "The console's program does not answer.");
  });
  if (!response.ok) throw new Denial(response.status, await response.text());
  return response.json();
}

type Loaded<Page> = { readonly of: unknown; readonly pages: Page[]; readonly error: string };

/**
 * Loads the first page at once, and each further one on `more`. Another `of` starts again. Another
 * `version` loads as many pages again, and keeps the old ones in view until then.
 */
export function usePages<Page extends { next: string | null }>(
  load: (cursor: string) => Promise<Page>,
  of: unknown = null,
  version: unknown = null,
) {
  const none = useMemo((): Loaded<Page> => ({ of, pages: [], error: "" }), [of]);
  const [last, setLoaded] = useState(none);
  const loaded = last.of === of ? last : none;
  const { error, pages } = loaded;
  /** The latest request, and what it goes on from. */
  const asked = useRef<{ from: Loaded<Page> } | null>(null);
  const request = async (kept: readonly Page[], count: number): Promise<void> => {
    const own = { from: loaded };
    asked.current = own;
    const next = { of, pages: [...kept], error: "" };
    try {
      while (next.pages.length < count && next.pages.at(-1)?.next !== null)
        next.pages.push(await load(next.pages.at(-1)?.next ?? "0"));
    } catch (failure) {
      next.error = (failure as Error).message;
    }
    if (asked.current === own) setLoaded(next);
  };
  const more = (): void => {
    if (asked.current?.from !== loaded) void request(pages, pages.length + 1);
  };
  useEffect(() => void request([], Math.max(1, pages.length)), [of, version]);
  return { pages, error, more: pages.length > 0 && pages.at(-1)!.next !== null ? more : null };
}
