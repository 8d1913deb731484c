/** The visitor's place, which the URL keeps after its `#`. A browser sends that to no server. */
import { useEffect, useState } from "preact/hooks";

function parameters(): URLSearchParams {
  return new URLSearchParams(location.hash.slice(1));
}

/** One step of the browser's history. An empty value leaves the URL. */
export function go(changes: Readonly<Record<string, string>>): void {
  const all = parameters();
  for (const [name, value] of Object.entries(changes)) {
    if (value === "") all.delete(name);
    else all.set(name, value);
  }
  if (`${all}` === `${parameters()}`) return;
  history.pushState(null, "", all.size === 0 ? location.pathname : `#${all}`);
  dispatchEvent(new PopStateEvent("popstate"));
}

/** The value of one parameter; empty if the URL lacks it. */
export function useUrl(name: string): string {
  const read = (): string => parameters().get(name) ?? "";
  const [, setSeen] = useState(read);
  useEffect(() => {
    const follow = (): void => setSeen(read());
    follow();
    addEventListener("popstate", follow);
    return () => removeEventListener("popstate", follow);
  }, [name]);
  return read();
}
