import { usageError } from "../errors.ts";
import type { CheckedOptions } from "../node/options/check-options.ts";
import type { Clock } from "../runtime/runtime.ts";
import { TrustedProxies } from "./access/trusted-proxies.ts";
import { ClientListeners } from "./client-listeners.ts";
import type { SettingNames } from "./setting-names.ts";

const OPTION_NAMES: SettingNames = {
  httpAddr: "http",
  httpHosts: "the option http.hosts",
  corsOrigin: "the option http.corsOrigins",
  clientTokenFile: "http.tokenFile",
  clientTokens: "http.tokens",
  clientTlsCert: "http.tls.cert",
  clientTlsKey: "http.tls.key",
};

/** Opens the listener of the library's option `http`. Throws as `ClientListeners.open`. */
export function openLibraryListener(
  http: NonNullable<CheckedOptions["http"]>,
  node: CheckedOptions,
  clock: Clock,
): Promise<ClientListeners> {
  const proxies = http.trustedProxies ?? [];
  const trustedProxies = proxies.length === 0 ? null : TrustedProxies.of(proxies);
  if (trustedProxies === undefined) {
    throw usageError("http.trustedProxies: give addresses or networks, such as 10.0.0.0/8 and ::1");
  }
  const config = {
    ...node,
    peerAddr: node.address ?? "",
    httpAddr: http.listen,
    grpcAddr: null,
    httpHosts: http.hosts,
    corsOrigin: http.corsOrigins,
    trustedProxies,
    shutdownDelay: http.shutdownDelayMs,
    clientTokenFile: http.tokenFile,
    clientTokens: http.tokens,
    clientTlsCert: http.tls?.cert ?? null,
    clientTlsKey: http.tls?.key ?? null,
  };
  return ClientListeners.open(config, { clock, logger: node.logger, names: OPTION_NAMES });
}
