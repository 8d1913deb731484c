/** The visitor's place, which the URL keeps after its `#`. A browser sends that to no server. */
import { useEffect, useState } from "preact/hooks";

/** Not read back from the URL, since a browser ignores changes that come too fast. */
let place = new URLSearchParams(location.hash.slice(1));
const followers = new Set<() => void>();

function moveTo(next: URLSearchParams): void {
  place = next;
  for (const follow of followers) follow();
}

addEventListener("popstate", () => moveTo(new URLSearchParams(location.hash.slice(1))));

/** A step of the history, unless it `replaces` the last one. An empty value leaves the URL. */
export function go(changes: Readonly<Record<string, string>>, replaces = false): void {
  const all = new URLSearchParams(place);
  for (const [name, value] of Object.entries(changes)) {
    if (value === "") all.delete(name);
    else all.set(name, value);
  }
  if (`${all}` === `${place}`) return;
  moveTo(all);
  const url = all.size === 0 ? location.pathname : `#${all}`;
  history[replaces ? "replaceState" : "pushState"](null, "", url);
}

/** The value of one parameter; empty if the URL lacks it. */
export function useUrl(name: string): string {
  const read = (): string => place.get(name) ?? "";
  const [, setSeen] = useState(read);
  useEffect(() => {
    const follow = (): void => setSeen(read());
    follow();
    followers.add(follow);
    return () => void followers.delete(follow);
  }, [name]);
  return read();
}
