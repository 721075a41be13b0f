import { version } from "../../../package.json";
import { inboxList } from "../../node/options/inbox-setting.ts";
import { inSection } from "../../node/options/setting.ts";
import {
  findAdapter,
  mayHavePassword,
  NO_STORE,
  SHARED_FORMS,
  shownStore,
} from "../../store/open.ts";
import { PLACEHOLDER_PATH } from "../../store/spanner/path.ts";
import type { Config } from "../flag.ts";
import { typedFlags, values } from "../flags.ts";
import { scopeList } from "./scope-list.ts";

/** Placeholder for the store. `serve` rejects it, and names the fix. */
export const STORE_TO_EDIT = `spanner:${PLACEHOLDER_PATH}`;

/** Placeholder for the binary's image. Kubernetes would look for it at Docker Hub. */
export const IMAGE_TO_EDIT = `hedgerow:${version}`;

/** Placeholder for the service's image. */
export const SERVICE_TO_EDIT = "my-service:1.0.0";

const matching = (value: string, fix: string, pattern: RegExp) =>
  values.readable(value, fix, (text) => (pattern.test(text) ? text : undefined));

/** An image: optional `HOST:PORT/`, repository, optional `:TAG` and `@sha256:DIGEST`. */
const image = matching(
  "IMAGE",
  "give an image without a scheme and with a repository in lower case, as in registry.example/hedgerow:1.0.0",
  /^(?=.{1,512}$)([a-z0-9.-]+(:\d+)?\/)?[a-z0-9]+([._-]+[a-z0-9]+)*(\/[a-z0-9]+([._-]+[a-z0-9]+)*)*(:\w[\w.-]{0,127})?(@sha256:[0-9a-f]{64})?$/,
);

/** A valid Service name, which has the strictest rules. */
const serviceName = matching(
  "NAME",
  "give lower-case letters, digits and -, beginning with a letter, at most 63",
  /^[a-z]([a-z0-9-]{0,61}[a-z0-9])?$/,
);

const namespace = matching(
  "NAMESPACE",
  "give lower-case letters, digits and -, at most 63",
  /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/,
);

/** A key of a Secret. */
export interface SecretKey {
  readonly name: string;
  readonly key: string;
}

/** Default key of the store's URL in its Secret. */
export const STORE_URL_KEY = "url";

/** A key of a Secret that the pods mount, with the name of its file. */
export interface LoginFile extends SecretKey {
  readonly file: "url" | "password";
}

const secretKey = (defaultKey: string) => ({
  ...values.readable(
    "NAME[/KEY]",
    "give the name of a Secret, or name and key, as in db-app/uri",
    (text): SecretKey | undefined => {
      const [, name, key = defaultKey] =
        /^([a-z0-9](?:[a-z0-9.-]{0,251}[a-z0-9])?)(?:\/([\w.-]{1,253}))?$/.exec(text) ?? [];
      return name === undefined ? undefined : { name, key };
    },
  ),
  // The text may be the URL itself.
  shown: shownStore,
});

const googleAccount = matching(
  "EMAIL",
  "give NAME@PROJECT.iam.gserviceaccount.com",
  /^[a-z0-9-]+@[a-z0-9.-]+\.gserviceaccount\.com$/,
);

/** The flags of `hedgerow k8s manifest`. */
export const MANIFEST_FLAGS = {
  ...typedFlags("Manifest", {
    mode: {
      ...values.word("MODE", ["binary", "attach", "sidecar", "library"]),
      fallback: "binary",
      help: "what each pod runs: binary is a node alone, which your services call; attach is a node and your service, which attaches to the node with a client library; sidecar is a node and your service, which the node calls over HTTP; library is your TypeScript service, with the node inside it",
    },
    image: { ...image, fallback: IMAGE_TO_EDIT, help: "container image of the hedgerow binary" },
    serviceImage: {
      ...image,
      fallback: SERVICE_TO_EDIT,
      help: "image of your service, with --mode attach, sidecar and library",
    },
  }),
  ...inSection("Manifest", {
    store: {
      ...values.storeUrlWith(storeProblem),
      fallback: STORE_TO_EDIT,
      help: "the database that the pods share: postgres://... or spanner:...; a PostgreSQL URL goes into a Secret",
    },
  }),
  ...typedFlags("Manifest", {
    storeSecret: {
      ...values.orNothing(secretKey(STORE_URL_KEY)),
      help: "existing Secret that has the URL of PostgreSQL, in place of --store; KEY is url by default",
    },
    urlFileSecret: {
      ...values.orNothing(secretKey(STORE_URL_KEY)),
      help: "like --store-secret, but the pods mount the Secret, so a new user and password apply without a restart; --store may add parameters, as in postgres://?schema=hedgerow",
    },
    passwordFileSecret: {
      ...values.orNothing(secretKey("password")),
      help: "existing Secret that has only the password for --store; the pods mount it, so a new password applies without a restart; KEY is password by default",
    },
    rootCert: {
      ...values.optionalPath,
      help: "PEM file of the authority that signed PostgreSQL's certificate; the pods get it from a ConfigMap, and their default sslmode becomes verify-full",
    },
    replicas: { ...values.integer(1, 1_000), fallback: "3", help: "number of pods" },
    name: {
      ...serviceName,
      fallback: "hedgerow",
      help: "name of the Deployment, of its related resources, and of the cluster",
    },
    lockName: {
      ...values.orNothing(serviceName),
      help: "name of the cluster, for pods that join the cluster of another Deployment; default: that of --name",
    },
    http: {
      ...values.SWITCH,
      help: "with --mode library: your service has the option http at port 9090, for clients, probes and Prometheus; without this flag, the probes go to port 3000",
    },
    shards: {
      ...values.optionalShards,
      help: "give each key one node as its owner, by dividing the keys into this many groups, called shards; a prime, such as 251 for up to 25 pods; default: keys have no owners, except with --workers or --state-prefix",
    },
    workers: {
      ...values.SWITCH,
      help: "let any number of services run their actors through these nodes; each service keeps a Deployment of its own, and attaches to the nodes' Service",
    },
    statePrefix: {
      ...values.statePrefixList,
      help: "make each key with this prefix an actor, which has a stored state and timers. Without --shards, the pods use the cluster's number of shards, or 251 in a new cluster. Without --shards and --workers, --mode defaults to attach",
    },
    inbox: {
      ...inboxList,
      help: "on PostgreSQL, let a role queue calls to the actors of a prefix, as in subs/=billing; the nodes create the SQL function",
    },
    grpc: { ...values.SWITCH, help: "serve native gRPC too, at port 8081" },
    newTokens: {
      ...values.SWITCH,
      help: "also print the Secret NAME-clients with two new tokens for clients, one that may write and one that may only read the metrics; without this flag, the pods wait until you create that Secret",
    },
    scope: {
      ...scopeList,
      help: "with --new-tokens: add a token that has only these rights, as in billing=rw:subscriptions/*; its key in the Secret is then billing-token",
    },
    serviceMonitor: {
      ...values.SWITCH,
      help: "also print a ServiceMonitor, by which the Prometheus operator finds the pods",
    },
    namespace: {
      ...values.orNothing(namespace),
      help: "namespace of the resources; default: the one that kubectl applies to",
    },
    gcpServiceAccount: {
      ...values.orNothing(googleAccount),
      help: "Google service account of the pods (Workload Identity); default: NAME at the store's project",
    },
  }),
};

export type ManifestFlags = Config<typeof MANIFEST_FLAGS>;

/** The flags, with the store and the root certificate as the pods get them. */
export interface ManifestConfig extends Omit<ManifestFlags, "store" | "rootCert"> {
  /** URL of the store; null: the user's own Secret has it. */
  readonly store: string | null;
  /** Certificates of the file `--root-cert`, as PEM. */
  readonly rootPem: string | null;
  /** The Secret that `store` names as its `url_file` or `password_file`. */
  readonly loginFile: LoginFile | null;
}

/** The store's URL if it may have a password, so the manifest puts it into a Secret; otherwise null. */
export function secretUrlOf({ store, loginFile }: ManifestConfig): string | null {
  return store !== null && loginFile === null && mayHavePassword(store) ? store : null;
}

/** Whether the pods have a listener for clients, at port 9090. */
export function servesClients({ mode, http }: ManifestConfig): boolean {
  return mode !== "library" || http;
}

export const PORTS = { peer: 8080, http: 9090, grpc: 8081 } as const;

/** How other resources refer to a port of the node. Not all of Kubernetes resolves the names of an init container's ports. */
export function portReference({ mode }: ManifestConfig, name: keyof typeof PORTS): string | number {
  return mode === "attach" ? PORTS[name] : name;
}

/** The problem of a store that pods cannot share, with its fix; null if there is none. */
function storeProblem(store: string): string | null {
  if (store === STORE_TO_EDIT) return null;
  if (store === NO_STORE) {
    return "this manifest is of pods that share a database: docs/operate/kubernetes.md has what pods without one need";
  }
  const adapter = findAdapter(store);
  return adapter === undefined || adapter.isLocal
    ? `pods share no file: give ${SHARED_FORMS}`
    : adapter.problem(store);
}
