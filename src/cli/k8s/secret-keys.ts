/**
 * Keys of the clients' Secret: all tokens, the token of a service, the token of Prometheus, and the key that
 * signs callbacks.
 */
export const SECRET_KEYS = {
  tokens: "tokens",
  serviceToken: "service-token",
  metricsToken: "metrics-token",
  callbackKey: "callback-key",
};

/** Key of a scope's token in that Secret. */
export function tokenKeyOf(scope: string): string {
  return `${scope}-token`;
}
