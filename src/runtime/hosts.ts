/** Host and port of `host:port` or `[v6]:port`; null for other text. The host has no brackets, and may be empty. */
export function parseHostPort(text: string): { host: string; port: number } | null {
  const match = /^(?:\[([0-9a-fA-F:.]+)\]|([^:[\]]*)):(\d{1,5})$/.exec(text);
  const port = Number(match?.[3]);
  return match === null || port > 65_535 ? null : { host: match[1] ?? match[2] ?? "", port };
}

/** Whether the text is `:port` or `host:port`, and the host has only the characters of names and IP addresses. */
export function isListenAddress(text: string): boolean {
  const parsed = parseHostPort(text);
  return parsed !== null && /^[\w.:-]*$/.test(parsed.host);
}

/** Whether the text is an address to call: `name:port`, `ip:port` or `[v6]:port`. */
export function isAddress(text: string): boolean {
  return isListenAddress(text) && URL.canParse(`http://${text}`);
}

/** Whether the text has the form of an IP address. `node:net` would slow down each start by 2 ms. */
export function isIpAddress(host: string): boolean {
  return isIpv4(host) || /^[0-9a-f:.]*:[0-9a-f:.]*$/i.test(host);
}

function isIpv4(host: string): boolean {
  return /^\d{1,3}(\.\d{1,3}){3}$/.test(host);
}

/** Whether the address stands for all interfaces. */
export function isWildcard(host: string): boolean {
  return host === "0.0.0.0" || host === "::";
}

/** localhost and names below it. The pattern is strict, since a `Host` header may contain anything. */
const LOCALHOST = /^([\w-]+\.)*localhost$/i;

export function isLoopback(host: string): boolean {
  if (host === "::1" || LOCALHOST.test(host)) return true;
  return isIpv4(host) && host.startsWith("127.");
}

/** Whether a URL names this machine's loopback interface. Such URLs must not use the environment's proxy. */
export function isLoopbackUrl(url: string | URL): boolean {
  return isLoopback(new URL(url).hostname.replace(/^\[|\]$/g, ""));
}
