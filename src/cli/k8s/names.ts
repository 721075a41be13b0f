import { type ManifestConfig, secretUrlOf, STORE_URL_KEY } from "./options.ts";

/** Key of the root certificate in its ConfigMap. */
export const ROOT_CERT_KEY = "root.pem";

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
  /** Names of the Secrets with the client tokens and a PostgreSQL URL, and of the root certificate's ConfigMap. */
  const sources = {
    secret: `${given}-clients`,
    storeSecret: `${given}-store`,
    rootCertMap: `${given}-root-cert`,
  };
  return { name, labels, metadata: metadataOf(name), metadataOf, ...sources };
}

function lines(indent: number, all: readonly string[]): string {
  return all.join(`\n${" ".repeat(indent)}`);
}

/** First lines of a resource. */
export function headOf(apiVersion: string, kind: string, metadata: string): string {
  return `apiVersion: ${apiVersion}\nkind: ${kind}\nmetadata:\n  ${metadata}`;
}

/** Value of a variable with the store's URL, as YAML. A URL with a password stays in its Secret. */
export function storeValue(config: ManifestConfig, names: Names): string {
  const { store, storeSecret } = config;
  if (store !== null && secretUrlOf(config) === null) return `value: ${JSON.stringify(store)}`;
  const { name, key } = storeSecret ?? { name: names.storeSecret, key: STORE_URL_KEY };
  return `valueFrom:
                secretKeyRef:
                  name: ${JSON.stringify(name)}
                  key: ${JSON.stringify(key)}`;
}
