import { cors as connectCors } from "@connectrpc/connect";
import { isIpAddress, isLoopback, isWildcard } from "../../runtime/hosts.ts";
import { ATTACHMENT_HEADER } from "../dismissal.ts";
import { FLAG_NAMES, type SettingNames } from "../setting-names.ts";

/** Rules against requests that malicious pages make browsers send. */
export interface GuardRules {
  /** Host that the listener is bound to. */
  readonly boundHost: string;
  /** Additional accepted host names, in lower case. */
  readonly hosts: readonly string[];
  /** Origins whose pages may call the listener. */
  readonly origins: readonly string[];
  /** Default: the flags. */
  readonly names?: SettingNames;
}

interface Refusal {
  readonly status: 403 | 421;
  readonly reason: string;
}

/** Prefix of the `User-Agent` of all browsers, and of few other programs. */
const BROWSER = "Mozilla/";

/** The reason to reject the request; null if it is accepted. `hasSideEffects`: whether the request has side effects. */
export function guard(
  rules: GuardRules,
  { method, url, headers }: Pick<Request, "method" | "url" | "headers">,
  hasSideEffects: boolean,
): Refusal | null {
  const host = headers.get("host") ?? new URL(url).host;
  const origin = headers.get("origin");
  const { names = FLAG_NAMES } = rules;
  if (!isOwnHost(rules, hostnameOf(host))) {
    return {
      status: 421,
      reason: `Host ${host} is not this listener's: call it as localhost or by the address that it is bound to, or list the name with ${names.httpHosts}`,
    };
  }
  const isGet = method === "GET" || method === "HEAD"; // links and images can cause these
  if (
    isGet &&
    hasSideEffects &&
    origin === null &&
    headers.get("user-agent")?.startsWith(BROWSER)
  ) {
    return {
      status: 403,
      reason: "any page's links can make a browser send this GET: use POST, as curl -d does",
    };
  }
  // The user navigates to the URL, and no other page can read the response.
  const isVisit = isGet && !hasSideEffects && headers.get("sec-fetch-dest") === "document";
  if (!isVisit && !isOwnOrigin(rules, host, origin, headers.get("sec-fetch-site"))) {
    return {
      status: 403,
      reason: `pages of ${origin ?? "other sites"} may not call this listener: list the origin with ${names.corsOrigin}`,
    };
  }
  return null;
}

/**
 * Whether the request names one of this listener's hosts. The name of a malicious page may resolve to this listener's
 * address (DNS rebinding), but the page's requests then still have that name. IP addresses cannot be rebound, so a
 * listener on all interfaces accepts any IP address.
 */
function isOwnHost(rules: GuardRules, hostname: string): boolean {
  if (isLoopback(hostname) || hostname === rules.boundHost.toLowerCase()) return true;
  if (isWildcard(rules.boundHost) && isIpAddress(hostname)) return true;
  return (
    rules.hosts.includes(hostname) ||
    rules.origins.some((origin) => new URL(origin).hostname === hostname)
  );
}

/**
 * `site`: `Sec-Fetch-Site`. Browsers also send it where `Origin` is missing, as for images. Over plain HTTP they send
 * it only to loopback.
 */
function isOwnOrigin(
  rules: GuardRules,
  host: string,
  origin: string | null,
  site: string | null,
): boolean {
  if (origin === null) return site === null || site === "same-origin" || site === "none";
  if (rules.origins.includes(origin)) return true;
  return URL.canParse(origin) && new URL(origin).host === host.toLowerCase();
}

/** `[::1]:9090` -> `::1`, `LOCALHOST.:9090` -> `localhost` */
function hostnameOf(host: string): string {
  const bare = host.replace(/:\d*$/, "").toLowerCase();
  return bare.startsWith("[") ? bare.slice(1, -1) : bare.replace(/\.$/, "");
}

const PREFLIGHT_MAX_AGE_S = 7200;
/** Headers that pages may send: those of Connect and gRPC-Web, and the token. */
const ALLOWED_HEADERS = [...connectCors.allowedHeaders, "Authorization", ATTACHMENT_HEADER];

/** Whether the request is a preflight, by which a browser checks that a page may send a request. */
export function isPreflight({ method, headers }: Request): boolean {
  return method === "OPTIONS" && headers.has("access-control-request-method");
}

export function preflight(origin: string): Response {
  return new Response(null, {
    status: 204,
    headers: {
      "access-control-allow-origin": origin,
      "access-control-allow-methods": connectCors.allowedMethods.join(", "),
      "access-control-allow-headers": ALLOWED_HEADERS.join(", "),
      "access-control-max-age": String(PREFLIGHT_MAX_AGE_S),
      vary: "Origin",
    },
  });
}

/** Allows pages of `origin` to read the response, and the headers that Connect and gRPC-Web need. */
export function expose(response: Response, origin: string): void {
  response.headers.set("access-control-allow-origin", origin);
  response.headers.set("access-control-expose-headers", connectCors.exposedHeaders.join(", "));
  response.headers.append("vary", "Origin");
}
