/** Addresses in numbers. */

const FOUR = /^(?:(?:25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)(?:\.(?!$)|$)){4}$/;
const SIX = /^[\da-f.]*:[\da-f:.]*$/i;

/** The one way to write an address of IPv4 or IPv6, or null if `text` is none. */
export function normalIp(text: string): string | null {
  if (FOUR.test(text)) return text;
  if (!SIX.test(text) || !URL.canParse(`http://[${text}]/`)) return null;
  return new URL(`http://[${text}]/`).hostname.slice(1, -1);
}

/** 0 if `text` is no address. */
export function ipVersion(text: string): 0 | 4 | 6 {
  if (FOUR.test(text)) return 4;
  return normalIp(text) === null ? 0 : 6;
}

/** The host of a link's `host:port`; empty if it is unknown. */
export function hostOf(address: string): string {
  const host = address.slice(0, address.lastIndexOf(":"));
  if (host === "?") return "";
  return host.startsWith("[") ? host.slice(1, -1) : host;
}
