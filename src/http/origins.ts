/** Cross-origin resource sharing, for the web pages that `http-allow-origin` lets in. */
import type { Config } from "../config/config.ts";
import type { HttpResponse } from "../env/sockets/http/link-http.ts";

const PREFLIGHT_SECONDS = 600;

/** "any" if only `*` covers the origin. */
export function standingOf(config: Config, origin: string | undefined): "named" | "any" | "none" {
  if (origin === undefined) return "none";
  const allowed = config.text("http-allow-origin").toLowerCase().match(/\S+/g) ?? ([] as string[]);
  // Every sandboxed frame and local file has the origin "null".
  if (origin !== "null" && allowed.some((name) => name.replace(/\/$/, "") === origin))
    return "named";
  return allowed.includes("*") ? "any" : "none";
}

/** Lets the page that has sent the request read the response. False if there is none that may. */
export function allowOrigin(config: Config, response: HttpResponse): boolean {
  const { origin } = response.req.headers;
  if (standingOf(config, origin) === "none") return false;
  response.setHeader("Access-Control-Allow-Origin", origin!);
  response.setHeader("Access-Control-Expose-Headers", "Upstash-Sync-Token");
  response.setHeader("Vary", "Origin");
  return true;
}

/** A browser asks first, without the token. False unless an allowed page is asking. */
export function answerPreflight(config: Config, response: HttpResponse): boolean {
  const { headers, method } = response.req;
  if (method !== "OPTIONS" || !allowOrigin(config, response)) return false;
  response.writeHead(204, {
    "Access-Control-Allow-Methods": "GET, HEAD, POST, PUT",
    "Access-Control-Allow-Headers": headers["access-control-request-headers"] ?? "authorization",
    "Access-Control-Max-Age": PREFLIGHT_SECONDS,
  });
  response.end();
  return true;
}
