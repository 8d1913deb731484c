const LOCAL_HOST =
  /^(?:(?:[\w-]+\.)*localhost|\d{1,3}(?:\.\d{1,3}){3}|\[[\da-f:.]+(?:%[\w.-]+)?\])?(?::\d*)?$/i;

/**
 * Whether a Host header is empty, localhost or an IP address, which no foreign site can own. This
 * check stops DNS rebinding: a site resolves its own name to 127.0.0.1, so that a browser lets it
 * read a loopback port. Such a request has the site's name in its Host header.
 */
export function isLocalHost(host: string): boolean {
  return LOCAL_HOST.test(host);
}
