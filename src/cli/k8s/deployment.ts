import { hash, scryptSync } from "node:crypto";
import { LOGIN_FOLDER } from "./login-file.ts";
import { headOf, type Names, ROOT_CERT_KEY, storeValue } from "./names.ts";
import {
  type LoginFile,
  type ManifestConfig,
  PORTS,
  secretUrlOf,
  servesClients,
} from "./options.ts";
import { SECRET_KEYS } from "./secret-keys.ts";

const SECRET_FOLDER = "/etc/hedgerow/clients";
const ROOT_CERT_FOLDER = "/etc/hedgerow/postgres";
/** Address at which a service beside its node receives the cluster's messages. */
const CALLBACKS = "http://127.0.0.1:9000";

/** The Deployment as YAML, with comments for editing. */
export function deployment(config: ManifestConfig, names: Names): string {
  const { name, metadata, labels } = names;
  return `${headOf("apps/v1", "Deployment", metadata)}
spec:
  replicas: ${config.replicas}
  revisionHistoryLimit: 5
  strategy:
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
  selector:
    matchLabels:
      ${labels(6)}
  template:
    metadata:
      labels:
        ${labels(8)}
      annotations:
${storeAnnotation(config)}${rootCertAnnotation(config)}${config.mode === "attach" ? DEFAULT_CONTAINER : ""}${istioAnnotations(config)}
    spec:
      serviceAccountName: ${name}
      # The pod does not call the Kubernetes API.
      automountServiceAccountToken: false
      # Kubernetes would set variables for Services that begin with HEDGEROW_.
      enableServiceLinks: false
      # Clients get up to 11 s to leave. The stop then takes less than 1 s, or less than 20 s without the database.
      terminationGracePeriodSeconds: 40
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
${spread("topology.kubernetes.io/zone", names)}${spread("kubernetes.io/hostname", names)}${initContainers(config, names)}      containers:
${containers(config, names)}${volumes(config, names)}`;
}

/**
 * Cost of the URL's hash: three passes over 32 MiB. More people may read a pod than a Secret, and could guess
 * passwords.
 */
const SCRYPT_COST = { N: 2 ** 15, r: 8, p: 3, maxmem: 2 ** 26 };

/**
 * An annotation that changes with the store's URL in the Secret. The salt is fixed, since equal flags must not restart
 * pods.
 */
function storeAnnotation(config: ManifestConfig): string {
  const { namespace, name } = config;
  const store = secretUrlOf(config);
  if (store === null) return "";
  const digest = scryptSync(store, `hedgerow/${namespace ?? ""}/${name}`, 16, SCRYPT_COST);
  return `        # Pods read the store's URL only at their start. A new URL changes this hash, which replaces them.
        hedgerow/store-hash: "${digest.toString("hex")}"
`;
}

function rootCertAnnotation({ rootPem }: ManifestConfig): string {
  if (rootPem === null) return "";
  return `        # A new root certificate changes this hash, which replaces the pods.
        hedgerow/root-cert-hash: "${hash("sha256", rootPem).slice(0, 32)}"
`;
}

const DEFAULT_CONTAINER = `        # kubectl exec and kubectl logs use the node, as in the other modes.
        kubectl.kubernetes.io/default-container: hedgerow
`;

/** Annotations that only Istio's sidecar reads. */
function istioAnnotations({ mode }: ManifestConfig): string {
  // A service may call port 8080 of other services, which must go through the sidecar.
  const outbound =
    mode === "binary" ? '\n        traffic.sidecar.istio.io/excludeOutboundPorts: "8080"' : "";
  return `        # Istio: nodes call the addresses of pods, with their own mutual TLS. A sidecar in STRICT mode would refuse that.
        traffic.sidecar.istio.io/excludeInboundPorts: "8080"${outbound}
        # Istio: the sidecar starts before the node and stops after it, so the node always reaches the database.
        sidecar.istio.io/nativeSidecar: "true"`;
}

/** Prefers to place the pods in different domains with this label. */
function spread(topologyKey: string, { labels }: Names): string {
  return `        - topologyKey: ${topologyKey}
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels:
              ${labels(14)}
`;
}

/** The node of an attached service is a native sidecar. */
function initContainers(config: ManifestConfig, names: Names): string {
  return config.mode === "attach" ? `      initContainers:\n${nodeContainer(config, names)}` : "";
}

/** The pod's containers: the node, the user's service, or both. */
function containers(config: ManifestConfig, names: Names): string {
  if (config.mode === "binary") return nodeContainer(config, names);
  if (config.mode === "attach") return attachedContainer(config, names);
  if (config.mode === "library")
    return config.http ? libraryWithHttpContainer(config, names) : libraryContainer(config, names);
  return nodeContainer(config, names) + besideNodeContainer(config);
}

function nodeContainer(config: ManifestConfig, names: Names): string {
  return `        - name: hedgerow
          image: ${JSON.stringify(config.image)}
          args: ${args(config)}
          env:
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
${NAMESPACE_VARIABLE}
${clusterVariables(config, names)}
            # While the database is down, a new pod stays unready and is not restarted.
            - name: HEDGEROW_WAIT_FOR_STORE
              value: "true"
            - name: HEDGEROW_LOG_FORMAT
              value: json
            # Spilled records go to the only writable volume. The limit leaves free space there.
            - name: HEDGEROW_SPILL_DIR
              value: /data
            - name: HEDGEROW_SPILL_DISK
              value: 768MiB
${SPILL_MEMORY_VARIABLE}
${clientVariables(config)}
${shardsVariable(config)}${actorVariables(config)}${config.mode === "sidecar" ? CALLBACK_VARIABLES : ""}          ports:
${port("peer", PORTS.peer)}
${port("http", PORTS.http)}${config.grpc ? `\n${port("grpc", PORTS.grpc)}` : ""}
${startupProbe("http")}
${probe("liveness", "http")}
${config.mode === "binary" ? probe("readiness", "http") : SERVING_PROBE}
${config.mode === "attach" ? NATIVE_SIDECAR : PRE_STOP}
${RESOURCES}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
${nodeMounts(config)}`;
}

/** A service that is a node itself, through the library. */
function libraryContainer(config: ManifestConfig, names: Names): string {
  return `        # Your service, which opens its port, and then passes these variables and waitForStore: true to Hedgerow.start:
        # docs/operate/deploy.md has the program.
        - name: service
          image: ${JSON.stringify(config.serviceImage)}
          env:
${clusterVariables(config, names)}
${SPILL_MEMORY_VARIABLE}
          ports:
${port("peer", PORTS.peer)}
${port("service", 3000)}
${startupProbe("service")}
          # Returns 200 while the process runs. Do not check the database here: Kubernetes restarts pods that fail.
${probe("liveness", "service")}
          # Returns 200 if node.serving() resolves, otherwise 503. With node.ready() all pods are unready while the database is down.
${probe("readiness", "service")}
${PRE_STOP}
${RESOURCES}
${SERVICE_RIGHTS}
${nodeMounts(config)}`;
}

/** The same with the option `http`, whose listener answers the probes. */
function libraryWithHttpContainer(config: ManifestConfig, names: Names): string {
  return `        # Your service, which passes these variables and waitForStore: true to Hedgerow.start:
        # docs/operate/deploy.md has the program.
        - name: service
          image: ${JSON.stringify(config.serviceImage)}
          env:
${NAMESPACE_VARIABLE}
${clusterVariables(config, names)}
${SPILL_MEMORY_VARIABLE}
${clientVariables(config)}
          ports:
${port("peer", PORTS.peer)}
${port("http", PORTS.http)}
${port("service", 3000)}
${startupProbe("http")}
${probe("liveness", "http")}
${SERVING_PROBE}
${PRE_STOP}
${RESOURCES}
${SERVICE_RIGHTS}
${nodeMounts(config)}`;
}

/** A service in any language, which calls the node of its pod. */
function besideNodeContainer({ serviceImage }: ManifestConfig): string {
  return `        # Your service, which calls the cluster at http://127.0.0.1:9090 and receives messages at ${CALLBACKS}.
        - name: service
          image: ${JSON.stringify(serviceImage)}
          ports:
${port("service", 3000)}
          lifecycle:
            preStop:
              # The service stops after the node, which delivers messages until its own stop.
              sleep:
                seconds: 16
${SERVICE_RESOURCES}
${SERVICE_RIGHTS}
          volumeMounts:
${CLIENTS_MOUNT}`;
}

/** A service that attaches to the node of its pod. */
function attachedContainer({ serviceImage }: ManifestConfig, { secret }: Names): string {
  return `        # Your service, which passes these two variables to attach.
        - name: service
          image: ${JSON.stringify(serviceImage)}
          env:
            - name: HEDGEROW_SERVER
              value: http://127.0.0.1:${PORTS.http}
            - name: HEDGEROW_TOKEN
              valueFrom:
                secretKeyRef:
                  name: ${secret}
                  key: ${SECRET_KEYS.serviceToken}
          ports:
${port("service", 3000)}
          # Listen on this port after attach has returned. Remove the probe if your service has no port.
          readinessProbe:
            tcpSocket:
              port: service
            periodSeconds: 2
${PRE_STOP}
${SERVICE_RESOURCES}
${SERVICE_RIGHTS}
`;
}

function shardsVariable({ shards }: ManifestConfig): string {
  if (shards === null) return "";
  return `            - name: HEDGEROW_SHARDS
              value: "${shards}"
`;
}

function listVariable(name: string, items: readonly string[]): string {
  if (items.length === 0) return "";
  // Kubernetes would expand `$(NAME)`, and turns `$$` into `$`.
  const value = items.join(",").split("$").join("$$");
  return `            - name: ${name}
              value: ${JSON.stringify(value)}
`;
}

function actorVariables({ workers, statePrefix, inbox }: ManifestConfig): string {
  return [
    workers ? WORKERS_VARIABLE : "",
    listVariable("HEDGEROW_STATE_PREFIX", statePrefix),
    listVariable("HEDGEROW_INBOX", inbox),
  ].join("");
}

const WORKERS_VARIABLE = `            # Services with actors attach through the Service, and the nodes send them the actors' calls and alarms.
            - name: HEDGEROW_WORKERS
              value: "true"
`;

function clusterVariables(config: ManifestConfig, names: Names): string {
  return `            - name: HEDGEROW_STORE
              ${storeValue(config, names)}
${config.rootPem === null ? "" : ROOT_CERT_VARIABLES}            # Nodes with the same lock in the same database form one cluster.
            - name: HEDGEROW_LOCK_NAME
              value: ${JSON.stringify(config.lockName ?? config.name)}
            # Member lists show the pod's name.
            - name: HEDGEROW_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name`;
}

const ROOT_CERT_VARIABLES = `            # Defaults for sslmode and sslrootcert. The URL has priority.
            - name: PGSSLMODE
              value: verify-full
            - name: PGSSLROOTCERT
              value: ${ROOT_CERT_FOLDER}/${ROOT_CERT_KEY}
`;

const SPILL_MEMORY_VARIABLE = `            # A quarter of the container's memory limit.
            - name: HEDGEROW_SPILL_MEMORY
              value: 128MiB`;

const NAMESPACE_VARIABLE = `            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace`;

/** Settings of the listener for clients. They need NAMESPACE_VARIABLE before them. */
function clientVariables(config: ManifestConfig): string {
  return `            # The names of the Service. The listener rejects requests for other host names.
            - name: HEDGEROW_HTTP_HOSTS
              value: ${JSON.stringify(serviceNames(config.name).join(","))}
            # A stopping node serves until its clients have closed their idle connections, which takes them 5 s.
            - name: HEDGEROW_SHUTDOWN_DELAY
              value: 6s
            # Clients need one of these tokens. Probes need no token.
            - name: HEDGEROW_CLIENT_TOKEN_FILE
              value: ${SECRET_FOLDER}/${SECRET_KEYS.tokens}`;
}

function port(name: string, number: number): string {
  return `            - name: ${name}
              containerPort: ${number}`;
}

function probe(kind: "liveness" | "readiness", port: string, path?: string): string {
  const isLive = kind === "liveness";
  return `          ${kind}Probe:
            httpGet:
              path: ${path ?? (isLive ? "/livez" : "/readyz")}
              port: ${port}
            periodSeconds: ${isLive ? 10 : 5}
            timeoutSeconds: 2
            failureThreshold: ${isLive ? 3 : 2}`;
}

/** The node's readiness probe in a pod that also has the user's service. */
const SERVING_PROBE = `          # Unlike /readyz, this probe keeps your service in its Service while the database is down.
${probe("readiness", "http", "/servingz")}`;

/** A TCP probe, which also passes if a user has patched the path or the scheme of the other probes. */
function startupProbe(port: string): string {
  return `          # The container has two minutes to open this port. The other probes begin then.
          startupProbe:
            tcpSocket:
              port: ${port}
            periodSeconds: 1
            timeoutSeconds: 2
            failureThreshold: 120`;
}

const NATIVE_SIDECAR = `          # A native sidecar: the node starts before your service, and stops after it.
          restartPolicy: Always`;

const PRE_STOP = `          lifecycle:
            preStop:
              # The Service stops sending requests before the node stops.
              sleep:
                seconds: 5`;

const RESOURCES = `          resources:
            requests:
              cpu: 100m
              memory: 128Mi
            # No CPU limit: throttling would delay renewals of the lease.
            limits:
              memory: 512Mi`;

const SERVICE_RESOURCES = `          # Set the needs of your service, and its limits.
          resources:
            requests:
              cpu: 50m
              memory: 64Mi`;

const SERVICE_RIGHTS = `          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop: [ALL]`;

/** Mounts of the container in which the node runs. It has all volumes of the pod. */
function nodeMounts(config: ManifestConfig): string {
  const mounts = [
    config.mode === "library" ? "" : DATA_MOUNT,
    servesClients(config) ? CLIENTS_MOUNT : "",
    config.rootPem === null ? "" : ROOT_CERT_MOUNT,
    config.loginFile === null ? "" : LOGIN_MOUNT,
  ].join("");
  return mounts && `          volumeMounts:\n${mounts}`;
}

const DATA_MOUNT = `            - name: data
              mountPath: /data
`;

const CLIENTS_MOUNT = `            - name: clients
              mountPath: ${SECRET_FOLDER}
              readOnly: true
`;

const ROOT_CERT_MOUNT = `            - name: root-cert
              mountPath: ${ROOT_CERT_FOLDER}
              readOnly: true
`;

const LOGIN_MOUNT = `            # Do not add a subPath: Kubernetes would then never update the file.
            - name: login
              mountPath: ${LOGIN_FOLDER}
              readOnly: true
`;

function volumes(config: ManifestConfig, names: Names): string {
  const all = [
    servesClients(config) ? clientsVolume(names) : "",
    config.mode === "library" ? "" : DATA_VOLUME,
    config.rootPem === null ? "" : rootCertVolume(names),
    config.loginFile === null ? "" : loginVolume(config.loginFile),
  ].join("");
  return all && `      volumes:\n${all}`;
}

function clientsVolume({ secret }: Names): string {
  return `        # The key ${SECRET_KEYS.tokens} of the Secret has lines "rw TOKEN" and "ro TOKEN". The pods wait for the Secret.
        - name: clients
          secret:
            secretName: ${secret}
            defaultMode: 288 # 0440: the group of fsGroup can read the files
`;
}

function rootCertVolume({ rootCertMap }: Names): string {
  return `        - name: root-cert
          configMap:
            name: ${rootCertMap}
`;
}

function loginVolume({ name, key, file }: LoginFile): string {
  return `        - name: login
          secret:
            secretName: ${JSON.stringify(name)}
            defaultMode: 288 # 0440: the group of fsGroup can read the file
            items:
              - key: ${JSON.stringify(key)}
                path: ${file}
`;
}

const DATA_VOLUME = `        - name: data
          emptyDir:
            sizeLimit: 1Gi
`;

const CALLBACK_VARIABLES = `            # URLs at which your service receives messages to the leader and to all members. Remove unused ones.
            - name: HEDGEROW_ON_SEND
              value: ${CALLBACKS}/send
            - name: HEDGEROW_ON_BROADCAST
              value: ${CALLBACKS}/broadcast
            # The node signs these requests with this key: docs/guide/sidecar.md.
            - name: HEDGEROW_CALLBACK_KEY_FILE
              value: ${SECRET_FOLDER}/${SECRET_KEYS.callbackKey}
`;

function args({ grpc, mode }: ManifestConfig): string {
  const all = ["serve", "--peer-addr", "$(POD_IP):8080", "--http-addr", ":9090"];
  if (grpc) all.push("--grpc-addr", ":8081");
  if (mode === "attach") all.push("--attach");
  return `[${all.map((word) => JSON.stringify(word)).join(", ")}]`;
}

/** All names by which pods can call the Service. */
function serviceNames(service: string): string[] {
  const ends = ["", ".$(POD_NAMESPACE)", ".$(POD_NAMESPACE).svc"];
  return [...ends, `${ends.at(-1)}.cluster.local`].map((end) => service + end);
}
