import { randomBytes } from "node:crypto";
import { usageError } from "../../errors.ts";
import { METRICS_RIGHT } from "../../http/access/scope.ts";
import { findAdapter } from "../../store/open.ts";
import { deployment } from "./deployment.ts";
import { headOf, type Names, namesOf, ROOT_CERT_KEY } from "./names.ts";
import {
  type ManifestConfig,
  PORTS,
  portReference,
  secretUrlOf,
  servesClients,
  STORE_URL_KEY,
} from "./options.ts";
import { SECRET_KEYS, tokenKeyOf } from "./secret-keys.ts";

/** Each hedgerow.yaml in deploy is such a manifest. A test compares them. */
export function manifestOf(config: ManifestConfig): string {
  const names = namesOf(config);
  const { rootPem } = config;
  const secretUrl = secretUrlOf(config);
  const resources = [
    ...(config.newTokens ? [clientTokens(config, names)] : []),
    ...(secretUrl === null ? [] : [storeUrl(secretUrl, names)]),
    ...(rootPem === null ? [] : [rootCertificate(rootPem, names)]),
    serviceAccount(config, names),
    deployment(config, names),
    service(config, names),
    disruptionBudget(names),
    networkPolicy(config, names),
    ...(config.serviceMonitor ? [serviceMonitor(config, names)] : []),
  ];
  return resources.join("---\n");
}

function serviceAccount(config: ManifestConfig, { metadata }: Names): string {
  const head = headOf("v1", "ServiceAccount", metadata);
  const account = config.gcpServiceAccount ?? accountOf(config);
  if (account === null) return `${head}\n`;
  return `${head}
  annotations:
    # Workload Identity: the pods use this Google service account for Spanner.
    iam.gke.io/gcp-service-account: ${JSON.stringify(account)}
`;
}

/** Valid ids of Google service accounts. */
const ACCOUNT_ID = /^[a-z][a-z0-9-]{4,28}[a-z0-9]$/;

/** The Google service account with the manifest's name in the store's project; null if the store needs none. */
function accountOf({ store, name }: ManifestConfig): string | null {
  const project = store === null ? undefined : findAdapter(store)?.googleProject?.(store);
  if (project === undefined) return null;
  if (!ACCOUNT_ID.test(name)) {
    throw usageError(
      `--name ${name} is not a valid id of a Google service account, which has 6 to 30 letters, digits and -: give --gcp-service-account NAME@PROJECT.iam.gserviceaccount.com, too`,
    );
  }
  // Accounts of a domain's project, such as example.com:ours, end in ours.example.com.
  return `${name}@${project.split(":").reverse().join(".")}.iam.gserviceaccount.com`;
}

function service(config: ManifestConfig, { metadata, labels }: Names): string {
  const { mode, grpc } = config;
  const nodePort = (name: "http" | "grpc") =>
    portOf(name, PORTS[name], portReference(config, name));
  return `# For clients. The nodes find each other through the database.
${headOf("v1", "Service", metadata)}
spec:
  selector:
    ${labels(4)}
  ports:
${servesClients(config) ? nodePort("http") : ""}${grpc ? `${nodePort("grpc")}      appProtocol: grpc\n` : ""}${mode === "binary" ? "" : portOf("service", 80)}`;
}

function portOf(name: string, port: number, target: string | number = name): string {
  return `    - name: ${name}
      port: ${port}
      targetPort: ${target}
`;
}

function disruptionBudget({ metadata, labels }: Names): string {
  return `${headOf("policy/v1", "PodDisruptionBudget", metadata)}
spec:
  maxUnavailable: 1
  # Pods that are not ready, for example without a database, do not block a drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      ${labels(6)}
`;
}

function networkPolicy(config: ManifestConfig, { metadata, labels }: Names): string {
  const hasClients = servesClients(config);
  return `# ${hasClients ? "Only pods of this namespace reach the client listeners." : "Only pods of this Deployment reach the peer port."}
${headOf("networking.k8s.io/v1", "NetworkPolicy", metadata)}
spec:
  podSelector:
    matchLabels:
      ${labels(6)}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              ${labels(14)}
      ports:
        - port: ${portReference(config, "peer")}
${AMBIENT_PORT}${hasClients ? clientRules(config) : ""}${config.mode === "binary" ? "" : SERVICE_RULE}${AMBIENT_PROBES_RULE}`;
}

function clientRules(config: ManifestConfig): string {
  const portLine = (name: "http" | "grpc") => `        - port: ${portReference(config, name)}\n`;
  const prometheus = `${FROM_PROMETHEUS}${portLine("http")}${AMBIENT_PORT}`;
  return `    - from:
        - podSelector: {}
      ports:
${portLine("http")}${config.grpc ? portLine("grpc") : ""}${AMBIENT_PORT}${config.serviceMonitor ? prometheus : ""}`;
}

/** In Istio's ambient mode all traffic of the mesh arrives through a tunnel at this port. */
const AMBIENT_PORT = "        - port: 15008 # Istio's ambient mode\n";

const FROM_PROMETHEUS = `    # Prometheus, in any namespace.
    - from:
        - namespaceSelector: {}
          podSelector:
            matchLabels:
              app.kubernetes.io/name: prometheus
      ports:
`;

const SERVICE_RULE = `    # All clients reach your service.
    - ports:
        - port: service
${AMBIENT_PORT}`;

const AMBIENT_PROBES_RULE = `    # In Istio's ambient mode the kubelet's probes come from these addresses.
    - from:
        - ipBlock:
            cidr: 169.254.7.127/32
        - ipBlock:
            cidr: fd16:9254:7127:1337:ffff:ffff:ffff:ffff/128
`;

/** The resource by which the Prometheus operator finds the metrics of each pod. */
function serviceMonitor(config: ManifestConfig, { secret, metadata, labels }: Names): string {
  const credentials = `      # This token reads only the metrics.
      authorization:
        credentials:
          name: ${secret}
          key: ${SECRET_KEYS.metricsToken}
`;
  return `${headOf("monitoring.coreos.com/v1", "ServiceMonitor", metadata)}
spec:
  selector:
    matchLabels:
      ${labels(6)}
  endpoints:
${servesClients(config) ? `    - port: http\n${credentials}` : "    # Your service returns node.metrics() at /metrics.\n    - port: service\n"}`;
}

/** The Secret with the store's URL, including its password. */
function storeUrl(store: string, { storeSecret, metadataOf }: Names): string {
  return `# May contain a password: do not commit this Secret to version control.
${headOf("v1", "Secret", metadataOf(storeSecret))}
stringData:
  ${STORE_URL_KEY}: ${JSON.stringify(store)}
`;
}

/** The ConfigMap with the authority of PostgreSQL's certificate. */
function rootCertificate(pem: string, { rootCertMap, metadataOf }: Names): string {
  return `${headOf("v1", "ConfigMap", metadataOf(rootCertMap))}
data:
  ${ROOT_CERT_KEY}: |
${pem.replace(/^/gm, "    ")}
`;
}

/** Two new tokens, one for each scope, and the key for messages to a service beside its node. */
function clientTokens({ mode, scope }: ManifestConfig, { secret, metadataOf }: Names): string {
  const token = () => randomBytes(32).toString("hex");
  const [readWrite, metrics] = [token(), token()];
  const lines = [`rw ${readWrite}`, `scope metrics ${metrics} ${METRICS_RIGHT}`];
  const values = new Map([
    [SECRET_KEYS.metricsToken, metrics],
    [SECRET_KEYS.serviceToken, readWrite],
  ]);
  if (mode === "sidecar") values.set(SECRET_KEYS.callbackKey, token());
  for (const [name, rights] of scope) {
    const scoped = token();
    lines.push(`scope ${name} ${scoped} ${rights.join(" ")}`);
    values.set(tokenKeyOf(name), scoped);
  }
  return `# Each run prints new tokens. Applying them replaces the tokens of the clients.
${headOf("v1", "Secret", metadataOf(secret))}
stringData:
  ${SECRET_KEYS.tokens}: |
${lines.map((line) => `    ${line}\n`).join("")}${Array.from(values, ([key, value]) => `  ${key}: ${JSON.stringify(value)}\n`).join("")}`;
}
