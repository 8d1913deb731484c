/** The page's requests. The login lives only in this module's memory. */
import { useEffect, useRef, useState } from "preact/hooks";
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

/** Loads the first page at once, and each further one on `more`. For another list, mount anew. */
export function usePages<Page extends { next: string | null }>(
  load: (cursor: string) => Promise<Page>,
) {
  const [pages, setPages] = useState<Page[]>([]);
  const [error, setError] = useState("");
  const isLoading = useRef(false);
  const cursor = pages.length === 0 ? "0" : pages.at(-1)!.next;
  const more = (): void => {
    if (isLoading.current || cursor === null) return;
    isLoading.current = true;
    setError("");
    const end = (show: () => void): void => {
      isLoading.current = false;
      show();
    };
    void load(cursor).then(
      (page) => end(() => setPages([...pages, page])),
      ({ message }) => end(() => setError(message)),
    );
  };
  useEffect(more, []);
  return { pages, error, more: pages.length > 0 && cursor !== null ? more : null };
}
