const LOCAL_HOST =
  /^(?:(?:[\w-]+\.)*localhost|\d{1,3}(?:\.\d{1,3}){3}|\[[\da-f:.]+(?:%[\w.-]+)?\])?(?::\d*)?$/i;

/**
 * A foreign site can resolve its own name to 127.0.0.1, and a browser would then let it read a
 * loopback port. That name appears in the Host header. No foreign site can own the name localhost
 * or an IP address.
 */
export function isLocalHost(host: string): boolean {
  return LOCAL_HOST.test(host);
}
