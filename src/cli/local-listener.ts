import { isLoopbackUrl, isWildcard, parseHostPort } from "../runtime/hosts.ts";
import { settingText } from "../runtime/text.ts";
import type { Environment } from "./flag.ts";

// Finds the node beside a command, as in its container, by the settings of `serve`.

export const DEFAULT_HTTP_ADDR = "127.0.0.1:9090";

/** URL of the listener at this `--http-addr`, for callers on its machine. */
export function listenerUrl(httpAddr: string, hasTls: boolean): string {
  const { host = "", port = 0 } = parseHostPort(httpAddr) ?? {};
  const address = host === "" || isWildcard(host) ? `127.0.0.1:${port}` : httpAddr;
  return `${hasTls ? "https" : "http"}://${address}`;
}

/** URL of the listener that `serve` opens with these variables. An address without a fixed port counts as unset. */
export function localListenerUrl(environment: Environment): string {
  const given = settingText(environment.HEDGEROW_HTTP_ADDR ?? "");
  const hasTls = settingText(environment.HEDGEROW_CLIENT_TLS_CERT ?? "") !== "";
  return listenerUrl(parseHostPort(given)?.port ? given : DEFAULT_HTTP_ADDR, hasTls);
}

/** Whether all servers are the listener at this URL. `localhost` is the same as 127.0.0.1. */
export function isOnlyListener(servers: readonly string[], url: string): boolean {
  const originOf = (text: string) =>
    URL.parse(text)?.origin.replace("//localhost:", "//127.0.0.1:");
  return servers.every((server) => originOf(server) === originOf(url));
}

/** Whether the servers are the local node with TLS at a loopback address, which its certificate does not name. */
export function isLocalTlsListener(servers: readonly string[], environment: Environment): boolean {
  const url = localListenerUrl(environment);
  return url.startsWith("https:") && isOnlyListener(servers, url) && isLoopbackUrl(url);
}
