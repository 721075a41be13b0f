import { mayHavePassword } from "../../store/open.ts";
import type { ManifestConfig } from "./options.ts";

/**
 * Keys of the Secrets: the client tokens, the one for an attached service, the read-only one for Prometheus, the key that signs messages to a service
 * beside its node, and the URL of PostgreSQL.
 */
export const SECRET_KEYS = {
  tokens: "tokens",
  serviceToken: "service-token",
  metricsToken: "metrics-token",
  callbackKey: "callback-key",
  storeUrl: "url",
};

export type Names = ReturnType<typeof namesOf>;

/** Shared parts of a manifest's resources, as YAML. */
export function namesOf({ name: given, namespace }: ManifestConfig) {
  /** The name, in quotes if YAML would read another type, as for `on`. */
  const name = Bun.YAML.stringify(given);
  /** Labels that select the pods, with this indentation. */
  const labels = (indent: number) =>
    lines(indent, ["app.kubernetes.io/name: hedgerow", `app.kubernetes.io/instance: ${name}`]);
  const place = namespace === null ? [] : [`namespace: ${JSON.stringify(namespace)}`];
  /** Name and labels below `metadata:`, and the namespace if there is one. */
  const metadataOf = (own: string) =>
    lines(2, [`name: ${own}`, ...place, "labels:", `  ${labels(4)}`]);
  /** Names of the Secrets with the client tokens, and with a PostgreSQL URL. */
  const secrets = { secret: `${given}-clients`, storeSecret: `${given}-store` };
  return { name, labels, metadata: metadataOf(name), metadataOf, ...secrets };
}

function lines(indent: number, all: readonly string[]): string {
  return all.join(`\n${" ".repeat(indent)}`);
}

/** First lines of a resource. */
export function headOf(apiVersion: string, kind: string, metadata: string): string {
  return `apiVersion: ${apiVersion}\nkind: ${kind}\nmetadata:\n  ${metadata}`;
}

/** Value of a variable with the store's URL, as YAML. A URL with a password stays in its Secret. */
export function storeValue(store: string, { storeSecret }: Names): string {
  if (!mayHavePassword(store)) return `value: ${JSON.stringify(store)}`;
  return `valueFrom:
                secretKeyRef:
                  name: ${storeSecret}
                  key: ${SECRET_KEYS.storeUrl}`;
}
