import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { version } from "../../../package.json";
import { environmentName, flagName, resolveFlags } from "../../../src/cli/flag.ts";
import { SERVE_FLAGS } from "../../../src/cli/flags.ts";
import { guard } from "../../../src/http/access/guard.ts";
import { parseTokens } from "../../../src/http/access/tokens.ts";
import { DEFAULT_ACTIVITY_GRACE_MS } from "../../../src/portable/actors/activity-limits.ts";
import { temporaryFolder } from "../../kit/at-end.ts";
import { cli } from "../../kit/cli/cli-kit.ts";
import { writeCertificate } from "../../kit/certificate.ts";
import { nodeOf, type Resources, resourcesOf, startOf } from "./resources.ts";

const root = join(import.meta.dir, "../../..");
const read = (path: string) => Bun.file(join(root, path)).text();

const STORE_HINT =
  "replace PROJECT, INSTANCE and DATABASE in this manifest, or give --store spanner:projects/P/instances/I/databases/D, or for PostgreSQL --store-secret NAME";
const IMAGE_HINT = `replace hedgerow:${version} in this manifest by your registry's image, or give --image IMAGE`;
const SERVICE_HINT = "replace my-service:1.0.0 in this manifest, or give --service-image IMAGE";

const STORE = "spanner:projects/our-project/instances/our-instance/databases/our-database";
const SERVICE = ["--store", STORE, "--service-image", "registry.example/orders:2"];
/** The port of Istio's tunnel in ambient mode, and the rule for the kubelet's probes in that mode. */
const TUNNEL = { port: 15008 };
const PROBES = {
  from: ["169.254.7.127/32", "fd16:9254:7127:1337:ffff:ffff:ffff:ffff/128"].map((cidr) => ({
    ipBlock: { cidr },
  })),
};
const ACCOUNT = "someone@elsewhere.iam.gserviceaccount.com";

async function manifest(...flags: string[]): Promise<Resources> {
  const { code, stdout, stderr } = await cli(["k8s", "manifest", ...flags]);
  const hints = [
    ...(flags.includes("--store") || flags.includes("--store-secret") ? [] : [STORE_HINT]),
    ...(flags.includes("--image") || flags.includes("library") ? [] : [IMAGE_HINT]),
  ];
  const line = hints.length === 0 ? "" : `hedgerow k8s manifest: ${hints.join("; ")}\n`;
  expect({ code, stderr }).toEqual({ code: 0, stderr: line });
  return resourcesOf(stdout);
}

/** The pod and its first container, with the container's arguments and environment. */
function podOf({ Deployment }: Resources) {
  const pod = Deployment.spec.template.spec;
  const [container] = pod.containers;
  const fields = {
    "status.podIP": "10.8.0.5",
    "metadata.namespace": "ours",
    "metadata.name": "pod-1",
  };
  return { pod, container, ...startOf(container, fields) };
}

/** The settings that `serve` reads from the container's arguments and environment. */
function configOf(resources: Resources) {
  const { args, env } = podOf(resources);
  const [command, ...flags] = args;
  expect(command).toBe("serve");
  const typed = Object.keys(SERVE_FLAGS).filter((key) => flags.includes(flagName(key)));
  expect(typed.length * 2).toBe(flags.length);
  const given = typed.map((key) => [key, flags[flags.indexOf(flagName(key)) + 1]]);
  return resolveFlags(SERVE_FLAGS, Object.fromEntries(given), env);
}

// Fix: bun src/main.ts k8s manifest FLAGS > deploy/FOLDER/hedgerow.yaml
test.each([
  ["postgres", "--store-secret hedgerow-store", [IMAGE_HINT]],
  ["attach", "--mode attach --store-secret hedgerow-store", [IMAGE_HINT, SERVICE_HINT]],
  ["kubernetes", "--mode binary", [STORE_HINT, IMAGE_HINT]],
  ["sidecar", "--mode sidecar", [STORE_HINT, IMAGE_HINT, SERVICE_HINT]],
  ["library", "--mode library", [STORE_HINT, SERVICE_HINT]],
])("deploy/%s/hedgerow.yaml is what the command prints with %s", async (folder, flags, hints) => {
  const { stdout, stderr } = await cli(["k8s", "manifest", ...flags.split(" ")]);
  expect(await read(`deploy/${folder}/hedgerow.yaml`)).toBe(stdout);
  expect(stdout).toStartWith(hints.map((hint) => `# ${hint}\n`).join(""));
  expect(stderr).toBe(`hedgerow k8s manifest: ${hints.join("; ")}\n`);
});

test("--json prints the same as one list", async () => {
  const { stdout } = await cli(["k8s", "manifest", "--json"]);
  const items = Bun.YAML.parse(await read("deploy/kubernetes/hedgerow.yaml"));
  expect(JSON.parse(stdout)).toMatchObject({ kind: "List", items });
});

test("--mode sidecar runs the service beside a node that delivers signed messages to it", async () => {
  const resources = await manifest("--mode", "sidecar", "--new-tokens", ...SERVICE);
  const { pod, container } = podOf(resources);
  const [, service] = pod.containers;
  const { onSend, onBroadcast, callbackKeyFile } = configOf(resources);
  expect(`${onSend} ${onBroadcast}`).toBe(
    "http://127.0.0.1:9000/send http://127.0.0.1:9000/broadcast",
  );
  const clients = container.volumeMounts.find(({ name }) => name === "clients");
  expect(callbackKeyFile).toBe(`${clients?.mountPath}/callback-key`);
  expect(service).toMatchObject({ image: "registry.example/orders:2", volumeMounts: [clients] });
  expect(resources.Secret.stringData["callback-key"]).toMatch(/^[0-9a-f]{64}$/);
  expect(service?.lifecycle.preStop.sleep.seconds).toBeGreaterThan(
    container.lifecycle.preStop.sleep.seconds + configOf(resources).shutdownDelay / 1_000,
  );
  const open: unknown = resources.NetworkPolicy.spec.ingress.at(-2);
  expect(open).toEqual({ ports: [{ port: "service" }, TUNNEL] });
});

test("--mode attach runs the node as a native sidecar, and gives the service its address and a token that may write", async () => {
  const flags = ["--shards", "251", "--new-tokens", "--grpc", "--service-monitor"];
  const resources = await manifest("--mode", "attach", ...flags, ...SERVICE);
  const { pod, container: service, env } = podOf(resources);
  expect(pod.containers).toHaveLength(1);
  expect(pod.initContainers).toMatchObject([
    {
      restartPolicy: "Always",
      startupProbe: { tcpSocket: { port: "http" } },
      args: expect.arrayContaining(["--attach"]),
      env: expect.arrayContaining([{ name: "HEDGEROW_SHARDS", value: "251" }]),
    },
  ]);
  expect(JSON.stringify(pod)).not.toMatch(/HEDGEROW_ON_|callback/);
  expect(env.HEDGEROW_SERVER).toBe("http://127.0.0.1:9090");
  const { name, key = "" } = service.env.at(-1)?.valueFrom?.secretKeyRef ?? {};
  const { metadata, stringData } = resources.Secret;
  expect(name).toBe(metadata.name);
  expect(stringData.tokens).toContain(`rw ${stringData[key]}\n`);
  const targets: unknown = resources.Service.spec.ports.map(({ targetPort }) => targetPort);
  expect(targets).toEqual([9090, 8081, "service"]);
  const admitted = resources.NetworkPolicy.spec.ingress.flatMap(({ ports = [] }) => ports);
  expect(new Set(admitted.map(({ port }) => port))).toEqual(
    new Set([8080, 9090, 8081, "service", TUNNEL.port]),
  );
});

describe("a pod that may run activities outlasts their grace", () => {
  /** The grace, and the time for signaled attempts, their outcomes and the rest of a close. */
  const CLOSE_SECONDS = DEFAULT_ACTIVITY_GRACE_MS / 1_000 + 8;
  /** The library's option `http` first serves for `shutdownDelayMs`, and uvicorn ends its requests first. */
  const REQUEST_SECONDS = 6;

  test.each(["attach", "library"])("with --mode %s", async (mode) => {
    const { pod, container } = podOf(await manifest("--mode", mode, ...SERVICE));
    const needed = container.lifecycle.preStop.sleep.seconds + REQUEST_SECONDS + CLOSE_SECONDS;
    expect(pod.terminationGracePeriodSeconds).toBeGreaterThanOrEqual(needed);
  });

  test.each(["subscriptions", "django"])("in examples/%s", async (example) => {
    const [workers] = Bun.YAML.parse(await read(`examples/${example}/deployment.yaml`)) as [
      Resources["Deployment"],
    ];
    const { containers, terminationGracePeriodSeconds = 30 } = workers.spec.template.spec;
    // Only a worker that also serves requests has a preStop.
    const preStop = containers[0]?.lifecycle?.preStop.sleep.seconds;
    const needed = (preStop === undefined ? 0 : preStop + REQUEST_SECONDS) + CLOSE_SECONDS;
    expect(terminationGracePeriodSeconds).toBeGreaterThanOrEqual(needed);
  });
});

test("--workers runs nodes alone, which get the prefixes and the inbox's roles", async () => {
  const store = ["--store-secret", "db"];
  const actors = [
    "--state-prefix",
    "subs/",
    "--state-prefix",
    "orders/",
    "--inbox",
    "subs/=billing",
  ];
  const resources = await manifest("--workers", ...store, ...actors);
  const { pod, env } = podOf(resources);
  expect([pod.initContainers, pod.containers.length]).toEqual([undefined, 1]);
  const { HEDGEROW_STORE: _, ...variables } = env;
  expect(resolveFlags(SERVE_FLAGS, {}, variables)).toMatchObject({
    workers: true,
    statePrefix: ["subs/", "orders/"],
    inbox: ["subs/=billing"],
  });
  const plain = await manifest(...store);
  expect({ ...resources, Deployment: null }).toEqual({ ...plain, Deployment: null });
  expect(podOf(plain).env).not.toHaveProperty("HEDGEROW_WORKERS");
});

test("--scope adds a token with all rights of its name, under a key of its own", async () => {
  const rights = ["billing=rw:subs/*", "shop=call:subs/*,billing=ro:orders:*"];
  const flags = rights.flatMap((each) => ["--scope", each]);
  const { stringData } = (await manifest("--new-tokens", ...flags)).Secret;
  expect(stringData.tokens?.split("\n").slice(2)).toEqual([
    `scope billing ${stringData["billing-token"]} rw:subs/* ro:orders:*`,
    `scope shop ${stringData["shop-token"]} call:subs/*`,
    "",
  ]);
  expect(parseTokens(stringData.tokens ?? "", "the Secret")).toHaveLength(4);
});

test("--mode library runs the service alone, with the peer port closed to others", async () => {
  const resources = await manifest("--mode", "library", ...SERVICE);
  const { pod, container, env } = podOf(resources);
  expect(pod.containers).toHaveLength(1);
  expect(container.image).toBe("registry.example/orders:2");
  expect(env).toEqual({
    HEDGEROW_STORE: STORE,
    HEDGEROW_LOCK_NAME: "hedgerow",
    HEDGEROW_NAME: "pod-1",
    HEDGEROW_SPILL_MEMORY: "128MiB",
  });
  const { labels } = resources.Deployment.spec.template.metadata;
  const rules: unknown = resources.NetworkPolicy.spec.ingress;
  expect(rules).toEqual([
    { from: [{ podSelector: { matchLabels: labels } }], ports: [{ port: "peer" }, TUNNEL] },
    { ports: [{ port: "service" }, TUNNEL] },
    PROBES,
  ]);
});

test.each(["attach", "sidecar", "library --http"])(
  "with --mode %s, the pod's readiness does not depend on the database",
  async (mode) => {
    const { Deployment } = await manifest("--mode", ...mode.split(" "), ...SERVICE);
    const { readinessProbe } = nodeOf(Deployment.spec.template.spec);
    expect(readinessProbe.httpGet).toEqual({ path: "/servingz", port: "http" });
  },
);

test.each(["binary", "attach", "sidecar"])(
  "with --mode %s, the node has its pod's name, and waits for the store by a variable, which older images ignore",
  async (mode) => {
    const { Deployment } = await manifest("--mode", mode, ...(mode === "binary" ? [] : SERVICE));
    const { env } = startOf(nodeOf(Deployment.spec.template.spec), { "metadata.name": "pod-1" });
    expect(env).toMatchObject({ HEDGEROW_NAME: "pod-1", HEDGEROW_WAIT_FOR_STORE: "true" });
  },
);

test("--mode library --http has the client port, tokens, liveness probe and monitor of the binary", async () => {
  const flags = ["--store", STORE, "--new-tokens", "--service-monitor"];
  const binary = await manifest(...flags);
  const library = await manifest("--mode", "library", "--http", ...SERVICE, ...flags);
  const { pod, container, env } = podOf(library);
  const expected = podOf(binary);
  const { livenessProbe, ports, volumeMounts } = expected.container;
  expect(container).toMatchObject({ livenessProbe });
  expect(container.ports).toEqual(expect.arrayContaining([...ports]));
  expect(container.volumeMounts).toEqual(volumeMounts.filter(({ name }) => name === "clients"));
  expect(pod.volumes).toEqual(expected.pod.volumes.filter(({ name }) => name === "clients"));
  expect(expected.env).toMatchObject(env);
  expect(library.ServiceMonitor).toEqual(binary.ServiceMonitor);
  expect(library.Service.spec.ports).toEqual(
    expect.arrayContaining([...binary.Service.spec.ports]),
  );
  expect(library.NetworkPolicy.spec.ingress).toEqual(
    expect.arrayContaining([...binary.NetworkPolicy.spec.ingress]),
  );
});

test("--service-monitor shows Prometheus the port, with a token that may only read", async () => {
  const { ServiceMonitor, Secret, Service, NetworkPolicy } = await manifest(
    ...["--store", STORE, "--service-monitor", "--new-tokens"],
  );
  const [{ port, authorization }] = ServiceMonitor.spec.endpoints;
  expect(Service.spec.ports).toContainEqual(expect.objectContaining({ targetPort: port }));
  expect(NetworkPolicy.spec.ingress.at(-2)?.ports).toEqual([{ port }, TUNNEL]);
  const { name = "", key = "" } = authorization?.credentials ?? {};
  expect(name).toBe(Secret.metadata.name);
  const [, metrics] = parseTokens(Secret.stringData.tokens ?? "", "the Secret");
  expect(Secret.stringData[key]).toBe(metrics?.token);
  const library = await manifest("--mode", "library", "--service-monitor", ...SERVICE);
  expect(library.ServiceMonitor.spec.endpoints).toEqual([{ port: "service" }]);
});

test.each([
  ["binary", ["--store", STORE], "8080"],
  ["sidecar", SERVICE, undefined],
  ["library", SERVICE, undefined],
])(
  "in mode %s peers pass Istio's sidecar and tunnel, and a service's calls stay in the mesh",
  async (mode, flags, outbound) => {
    const resources = await manifest("--mode", mode, ...flags);
    const { annotations } = resources.Deployment.spec.template.metadata;
    const peer = podOf(resources).container.ports.find(({ name }) => name === "peer");
    expect(annotations["traffic.sidecar.istio.io/excludeInboundPorts"]).toBe(
      `${peer?.containerPort}`,
    );
    expect<unknown>(annotations["traffic.sidecar.istio.io/excludeOutboundPorts"]).toBe(outbound);
    const { ingress } = resources.NetworkPolicy.spec;
    for (const { ports } of ingress.slice(0, -1)) expect(ports).toContainEqual(TUNNEL);
    expect<unknown>(ingress.at(-1)).toEqual(PROBES);
  },
);

test("until the store is edited, serve says what to give", async () => {
  const { env } = podOf(await manifest());
  const { code, stderr } = await cli(["serve"], { HEDGEROW_STORE: env.HEDGEROW_STORE });
  const fix = "this is the manifest's placeholder: edit HEDGEROW_STORE";
  const line = `hedgerow serve: HEDGEROW_STORE=${env.HEDGEROW_STORE}: ${fix}\n`;
  expect([code, stderr]).toEqual([2, line]);
});

test("all resources have the name, and select only the Deployment's pods", async () => {
  const resources = await manifest("--name", "others");
  for (const { metadata } of Object.values(resources)) expect(metadata.name).toBe("others");
  const { Deployment, Service, PodDisruptionBudget, NetworkPolicy } = resources;
  const { labels } = Deployment.spec.template.metadata;
  expect(labels["app.kubernetes.io/instance"]).toBe("others");
  const pod = Deployment.spec.template.spec;
  expect(pod.serviceAccountName).toBe("others");
  const [peers, clients] = NetworkPolicy.spec.ingress;
  for (const selected of [
    Deployment.spec.selector.matchLabels,
    Service.spec.selector,
    PodDisruptionBudget.spec.selector.matchLabels,
    NetworkPolicy.spec.podSelector.matchLabels,
    ...pod.topologySpreadConstraints.map(({ labelSelector }) => labelSelector.matchLabels),
    peers?.from[0]?.podSelector.matchLabels,
  ])
    expect(selected).toEqual(labels);
  expect(clients?.from).toEqual([{ podSelector: {} }]);
});

test("image, replicas, name, namespace and store are set by flags", async () => {
  const image = `registry.example:5000/a/hedgerow:1@sha256:${"0a".repeat(32)}`;
  const resources = await manifest(
    ...["--store", STORE, "--image", image],
    ...["--replicas", "5", "--name", "second", "--namespace", "ours"],
  );
  for (const { metadata } of Object.values(resources)) expect(metadata.namespace).toBe("ours");
  const { container, env } = podOf(resources);
  expect(resources.Deployment.spec.replicas).toBe(5);
  expect(container.image).toBe(image);
  expect(env).toMatchObject({ HEDGEROW_STORE: STORE, HEDGEROW_LOCK_NAME: "second" });
  expect((await manifest()).Deployment.metadata.namespace).toBeUndefined();
});

test("--lock-name changes only the cluster's name, and is not read from the environment", async () => {
  const { stdout: plain } = await cli(["k8s", "manifest"], { HEDGEROW_LOCK_NAME: "billing" });
  const { stdout } = await cli(["k8s", "manifest", "--lock-name", "billing"]);
  expect(podOf(resourcesOf(stdout)).env.HEDGEROW_LOCK_NAME).toBe("billing");
  expect(stdout.replace('"billing"', '"hedgerow"')).toBe(plain);
});

test("the store may come from the environment", async () => {
  const { stdout } = await cli(["k8s", "manifest"], { HEDGEROW_STORE: STORE });
  expect(podOf(resourcesOf(stdout)).env).toMatchObject({ HEDGEROW_STORE: STORE });
});

test("a PostgreSQL URL goes into a Secret, from which the pods take it", async () => {
  const store = "postgres://shop:p%40ss@db.example:5432/shop?sslmode=require";
  const { Secret, Deployment, ServiceAccount } = await manifest("--store", store, "--name", "ours");
  expect(Secret).toMatchObject({ metadata: { name: "ours-store" }, stringData: { url: store } });
  expect(Deployment.spec.template.spec.containers[0].env as unknown[]).toContainEqual({
    name: "HEDGEROW_STORE",
    valueFrom: { secretKeyRef: { name: "ours-store", key: "url" } },
  });
  expect(JSON.stringify(Deployment)).not.toContain("p%40ss");
  expect(ServiceAccount.metadata.annotations).toBeUndefined();
});

test.each([
  ["ours", { name: "ours", key: "url" }],
  ["db.app/uri", { name: "db.app", key: "uri" }],
  ["1e3/on", { name: "1e3", key: "on" }],
])(
  "with --store-secret %s the pods read %j, whatever HEDGEROW_STORE has",
  async (flag, secretKeyRef) => {
    for (const store of [STORE, "postgres://shop:hidden@db.example/shop"]) {
      const { stdout } = await cli(["k8s", "manifest", "--store-secret", flag], {
        HEDGEROW_STORE: store,
      });
      expect(stdout).not.toMatch(/kind: Secret|hidden|store-hash|iam\.gke\.io/);
      const { env } = podOf(resourcesOf(stdout)).container;
      expect(env).toContainEqual({ name: "HEDGEROW_STORE", valueFrom: { secretKeyRef } });
    }
  },
);

test("a URL in --store-secret is refused without its password", async () => {
  const url = "postgres://shop:hidden@db.example/shop";
  const { code, stderr } = await cli(["k8s", "manifest", "--store-secret", url]);
  expect(code).toBe(2);
  expect(stderr).not.toContain("hidden");
});

describe("--root-cert", () => {
  const DATABASE = "postgres://db.example/shop";

  async function certificate(): Promise<{ path: string; pem: string }> {
    const path = join(await temporaryFolder(), "root.pem");
    await writeCertificate(path);
    return { path, pem: await Bun.file(path).text() };
  }

  test.each(["binary", "attach", "sidecar", "library"])(
    "in mode %s mounts the file that PGSSLROOTCERT names",
    async (mode) => {
      const { path, pem } = await certificate();
      const service = mode === "binary" ? [] : ["--service-image", "orders"];
      const flags = ["--mode", mode, ...service, "--store-secret", "db", "--root-cert", path];
      const { ConfigMap, Deployment } = await manifest(...flags);
      expect(ConfigMap.data).toEqual({ "root.pem": pem });
      const pod = Deployment.spec.template.spec;
      const volume = pod.volumes.find(
        ({ configMap }) => configMap?.name === ConfigMap.metadata.name,
      );
      const mount = nodeOf(pod).volumeMounts.find(({ name }) => name === volume?.name);
      expect(startOf(nodeOf(pod), {}).env).toMatchObject({
        PGSSLMODE: "verify-full",
        PGSSLROOTCERT: `${mount?.mountPath}/root.pem`,
      });
    },
  );

  test("takes all certificates of a file from Windows, and no private key", async () => {
    const [first, second] = [await certificate(), await certificate()];
    const key = await Bun.file(`${first.path}.key`).text();
    await Bun.write(first.path, `\uFEFF${first.pem}${key}${second.pem}`.replaceAll("\n", "\r\n"));
    const { ConfigMap } = await manifest("--store-secret", "db", "--root-cert", first.path);
    expect(ConfigMap.data["root.pem"]).toBe(first.pem + second.pem);
  });

  test("with another certificate changes the pod's template", async () => {
    const templateWith = async ({ path }: { path: string }) =>
      (await manifest("--store-secret", "db", "--root-cert", path)).Deployment.spec.template;
    const first = await certificate();
    expect(await templateWith(first)).toEqual(await templateWith(first));
    expect(await templateWith(await certificate())).not.toEqual(await templateWith(first));
  });

  test.each([
    ["?sslrootcert=a.pem", ""],
    ["?sslrootcert=a.pem&sslmode=verify-ca", "?sslmode=verify-ca"],
    ["?schema=a&sslrootcert=system", "?schema=a"],
  ])("removes sslrootcert from %s", async (query, rest) => {
    const { path } = await certificate();
    const { Secret } = await manifest("--store", DATABASE + query, "--root-cert", path);
    expect(Secret.stringData.url).toBe(DATABASE + rest);
  });

  test("is suggested for a URL that names a file, which stays in the URL", async () => {
    const url = `${DATABASE}?sslrootcert=global-bundle.pem`;
    const { stdout, stderr } = await cli(["k8s", "manifest", "--store", url]);
    expect(stderr).toContain("give --root-cert FILE");
    expect(resourcesOf(stdout).Secret.stringData.url).toBe(url);
    await manifest("--store", `${DATABASE}?sslrootcert=system`);
  });

  test("refuses more certificates than kubectl can apply", async () => {
    const { path, pem } = await certificate();
    await Bun.write(path, pem.repeat(500));
    const { code, stderr } = await cli([
      "k8s",
      "manifest",
      "--store-secret",
      "db",
      "--root-cert",
      path,
    ]);
    expect([code, stderr]).toEqual([2, expect.stringContaining("more than 250 KiB")]);
  });
});

describe("a mounted login", () => {
  const DATABASE = "postgres://app@db.example/shop";

  /** The pods' URL, and the path at which they see a key of a Secret. */
  function mountOf({ Deployment }: Resources, secretName: string, key: string) {
    const pod = Deployment.spec.template.spec;
    const volume = pod.volumes.find(({ secret }) => secret?.secretName === secretName);
    const mount = nodeOf(pod).volumeMounts.find(({ name }) => name === volume?.name);
    const file = volume?.secret?.items?.find((item) => item.key === key)?.path;
    expect(mount).not.toHaveProperty("subPath");
    return {
      store: startOf(nodeOf(pod), {}).env.HEDGEROW_STORE,
      path: `${mount?.mountPath}/${file}`,
    };
  }

  test.each(["binary", "attach", "sidecar", "library"])(
    "in mode %s is the url_file of the store",
    async (mode) => {
      const service = mode === "binary" ? [] : ["--service-image", "orders"];
      const resources = await manifest(
        "--mode",
        mode,
        ...service,
        "--store",
        "postgres://?schema=a",
        "--url-file-secret",
        "db-app/uri",
      );
      const { store, path } = mountOf(resources, "db-app", "uri");
      expect(store).toBe(`postgres://?schema=a&url_file=${path}`);
      expect(resources).not.toHaveProperty("Secret");
    },
  );

  test("with the whole URL has priority over HEDGEROW_STORE", async () => {
    const { stdout } = await cli(["k8s", "manifest", "--url-file-secret", "db"], {
      HEDGEROW_STORE: "postgres://app:hunter2@db.example/shop",
    });
    const { store, path } = mountOf(resourcesOf(stdout), "db", "url");
    expect(store).toBe(`postgres://?url_file=${path}`);
  });

  test("with only the password replaces the URL's password_file", async () => {
    const given = `${DATABASE}?password_file=/mine&schema=a`;
    const resources = await manifest("--store", given, "--password-file-secret", "db");
    const { store, path } = mountOf(resources, "db", "password");
    expect(store).toBe(`${DATABASE}?schema=a&password_file=${path}`);
  });

  test.each(["password_file", "url_file", "sslcert", "sslkey"])(
    "a %s that is not mounted gets a hint",
    async (name) => {
      const url = `postgres://db.example/shop?${name}=/run/secret`;
      const { code, stdout, stderr } = await cli(["k8s", "manifest", "--store", url]);
      expect(code).toBe(0);
      for (const text of [stdout, stderr])
        expect(text).toContain(`the URL names in ${name}: mount it`);
    },
  );

  test.each([
    [["--password-file-secret", "db"], "is for PostgreSQL"],
    [["--url-file-secret", "db", "--store-secret", "db"], "give one of them"],
    [["--url-file-secret", "db", "--store", DATABASE], "put user and password only there"],
    [
      ["--password-file-secret", "db", "--store", "postgres://app:hunter2@db/shop"],
      "has a password",
    ],
  ])("%j is refused", async (flags, problem) => {
    const { code, stdout, stderr } = await cli(["k8s", "manifest", ...flags]);
    expect([code, stderr]).toEqual([2, expect.stringContaining(problem)]);
    expect(stdout + stderr).not.toContain("hunter2");
  });
});

test("a new password changes the pod's template, and equal flags do not", async () => {
  const templateWith = async (password: string, ...flags: string[]) => {
    const store = `postgres://hedgerow:${password}@db.example/hedgerow`;
    return (await manifest("--store", store, ...flags)).Deployment.spec.template;
  };
  const template = await templateWith("first");
  expect(await templateWith("first")).toEqual(template);
  expect(await templateWith("second")).not.toEqual(template);
  const elsewhere = await templateWith("first", "--namespace", "other");
  expect(elsewhere.metadata.annotations).not.toEqual(template.metadata.annotations);
});

test("--new-tokens prints the Secret that the pods wait for, with new tokens each time", async () => {
  expect(await manifest()).not.toHaveProperty("Secret");
  const { Secret, Deployment } = await manifest("--new-tokens", "--namespace", "ours");
  expect(Secret.metadata).toMatchObject({ name: "hedgerow-clients", namespace: "ours" });
  const [volume] = Deployment.spec.template.spec.volumes;
  expect(volume?.secret?.secretName).toBe(Secret.metadata.name);
  const listed = parseTokens(Secret.stringData.tokens ?? "", "the Secret");
  expect(listed.map(({ permission, token }) => [permission, token.length])).toEqual([
    ["write", 64],
    [{ name: "metrics", entries: [{ right: "call", text: "/metrics", isPrefix: false }] }, 64],
  ]);
  expect(Secret.stringData["service-token"]).toBe(listed[0]?.token);
  const second = await manifest("--new-tokens");
  expect(second.Secret.stringData.tokens).not.toBe(Secret.stringData.tokens);
});

test.each([
  [["--store", STORE], "hedgerow@our-project.iam.gserviceaccount.com"],
  // Google reverses the parts of a domain's project in the account.
  [
    ["--store", STORE.replace("our-project", "example.com:ours")],
    "hedgerow@ours.example.com.iam.gserviceaccount.com",
  ],
  [["--name", "short", "--gcp-service-account", ACCOUNT], ACCOUNT],
])("the Google service account with %j is %s", async (flags, account) => {
  const { annotations } = (await manifest(...flags)).ServiceAccount.metadata;
  expect(annotations).toEqual({ "iam.gke.io/gcp-service-account": account });
});

test.each(["short", "n".repeat(31)])(
  "--name %s cannot name an account, and asks for one",
  async (name) => {
    const { code, stderr } = await cli(["k8s", "manifest", "--name", name]);
    expect(code).toBe(2);
    expect(stderr).toMatch(/^hedgerow k8s manifest: --name .*--gcp-service-account .*\n$/);
  },
);

test.each([
  "hedgerow",
  "hedgerow:0.1.0",
  "a/b__c/d-e:V1",
  "localhost:5000/hedgerow",
  "europe-docker.pkg.dev/my-project/my-images/hedgerow:0.1.0",
])("%p is an image", async (image) => {
  expect(podOf(await manifest("--image", image)).container.image).toBe(image);
});

describe("the container", () => {
  test("has arguments and variables that serve understands", async () => {
    const resources = await manifest("--store", STORE);
    const known = Object.keys(SERVE_FLAGS).map(environmentName);
    const own = Object.keys(podOf(resources).env).filter((name) => name.startsWith("HEDGEROW_"));
    expect(own.filter((name) => !known.includes(name))).toEqual([]);
    const config = {
      peerAddr: "10.8.0.5:8080",
      httpAddr: ":9090",
      store: STORE,
      logFormat: "json",
    };
    expect(configOf(resources)).toMatchObject(config as object);
  });

  test("listens where probes, Service and policy look for it, with --grpc for gRPC too", async () => {
    const resources = await manifest("--store", STORE, "--grpc");
    const { container } = podOf(resources);
    const { peerAddr, httpAddr, grpcAddr } = configOf(resources);
    const addresses = { peer: peerAddr, http: httpAddr, grpc: grpcAddr ?? "" };
    expect(container.ports).toEqual(
      Object.entries(addresses).map(([name, address]) => ({
        name,
        containerPort: Number(address.split(":").at(-1)),
      })),
    );
    expect(container.livenessProbe.httpGet).toEqual({ path: "/livez", port: "http" });
    expect(container.readinessProbe.httpGet).toEqual({ path: "/readyz", port: "http" });
    const { Service, NetworkPolicy } = resources;
    expect(Service.spec.ports.map(({ targetPort }) => targetPort)).toEqual(["http", "grpc"]);
    const open = NetworkPolicy.spec.ingress.map(({ ports }) => ports?.map(({ port }) => port));
    expect(open).toEqual([["peer", TUNNEL.port], ["http", "grpc", TUNNEL.port], undefined]);
  });

  test("answers the kubelet, which names it by its address, and clients of the Service", async () => {
    const { httpHosts } = configOf(await manifest("--store", STORE, "--name", "second"));
    const rules = { boundHost: "0.0.0.0", hosts: ["second-5d4f-x", ...httpHosts], origins: [] };
    const program = { method: "POST", url: "http://localhost/put" };
    const refusal = (host: string) =>
      guard(rules, { ...program, headers: new Headers({ host }) }, true);
    for (const end of ["", ".ours", ".ours.svc", ".ours.svc.cluster.local"])
      expect(refusal(`second${end}:9090`)).toBeNull();
    expect(refusal("10.8.0.5:9090")).toBeNull();
    expect(refusal("second.theirs:9090")?.status).toBe(421);
  });

  test("runs as the image's user, with the image's only writable folder, and no more rights", async () => {
    const { pod, container } = podOf(await manifest());
    const dockerfile = await read("Dockerfile");
    const [, folder = ""] = /^WORKDIR (.+)$/m.exec(dockerfile.split("distroless")[1] ?? "") ?? [];
    const [, user] = /^USER (.+)$/m.exec(dockerfile) ?? [];
    const { runAsUser, runAsGroup } = pod.securityContext;
    expect(`${runAsUser}:${runAsGroup}`).toBe(user as string);
    const writable = container.volumeMounts.filter(({ readOnly }) => readOnly !== true);
    expect(writable).toEqual([{ name: "data", mountPath: folder }]);
    expect(pod.volumes.map(({ name }) => name)).toEqual(["clients", "data"]);
    expect(pod.securityContext).toMatchObject({
      runAsNonRoot: true,
      seccompProfile: { type: "RuntimeDefault" },
    });
    expect(container.securityContext).toEqual({
      allowPrivilegeEscalation: false,
      readOnlyRootFilesystem: true,
      capabilities: { drop: ["ALL"] },
    });
    const ports = container.ports.map(({ containerPort }) => containerPort);
    expect(dockerfile).toContain(`\nEXPOSE ${ports.join(" ")}\n`);
  });

  test("asks clients for a token of the Secret, which only its group may read", async () => {
    const resources = await manifest("--store", STORE, "--name", "second");
    const { pod, container } = podOf(resources);
    const mount = container.volumeMounts.find(({ name }) => name === "clients");
    expect(configOf(resources).clientTokenFile).toBe(`${mount?.mountPath}/tokens`);
    expect(mount?.readOnly).toBe(true);
    expect(pod.volumes[0]?.secret).toEqual({ secretName: "second-clients", defaultMode: 0o440 });
    expect(pod.securityContext.fsGroup).toBe(pod.securityContext.runAsGroup);
  });

  test("is given the time that a stop may take", async () => {
    const resources = await manifest("--store", STORE);
    const { pod, container } = podOf(resources);
    const delaySeconds = configOf(resources).shutdownDelay / 1_000;
    expect(delaySeconds).toBeGreaterThan(5); // clients keep an idle connection for so long
    const SLOWEST_STOP_SECONDS = 20;
    const needed = container.lifecycle.preStop.sleep.seconds + delaySeconds + SLOWEST_STOP_SECONDS;
    expect(pod.terminationGracePeriodSeconds).toBeGreaterThanOrEqual(needed);
  });
});

test.each([
  [["--store", "none"], "docs/operate/kubernetes.md has what pods without one need"],
  [["--store", "sqlite:./x.db"], "pods share no file: give postgres://"],
  [["--store", "spanner:projects/p/instances/I/databases/dd"], 'instance "I": use 2 to 64'],
  [["--store-secret", "Two"], "give the name of a Secret"],
  [["--store-secret", "db/"], "give the name of a Secret"],
  [["--store-secret", "db", "--store", STORE], "give one of them"],
  [["--root-cert", "root.pem"], "is for PostgreSQL"],
  [["--root-cert", "missing.pem", "--store-secret", "db"], "cannot be read (ENOENT)"],
  [["--root-cert", join(root, "package.json"), "--store-secret", "db"], "has no certificate"],
  [["--name", "Two"], "give lower-case letters"],
  [["--name", "2"], "beginning with a letter"],
  [["--name", "ends-"], "give lower-case letters"],
  [["--name", "a\n  b: c"], "give lower-case letters"],
  [["--namespace", "a_b"], "give lower-case letters"],
  [["--image", "a b"], "give an image"],
  [["--image", 'a"\n'], "give an image"],
  [["--image", "https://registry.example/hedgerow"], "without a scheme"],
  [["--image", "registry.example/Hedgerow"], "in lower case"],
  [["--image", "hedgerow:"], "give an image"],
  [["--image", "hedgerow@sha256:00"], "give an image"],
  [["--gcp-service-account", "someone"], "give NAME@PROJECT"],
  [["--replicas", "0"], "give a whole number from 1 to 1000"],
  [["--mode", "pod"], "give binary, attach, sidecar or library"],
  [["--shards", "250"], "give a prime"],
  [["--shards", "251", "--mode", "library"], "pass the option shards"],
  [["--service-image", "a"], "whose pods run no service"],
  [["--service-image", "a", "--workers"], "give your service a Deployment of its own"],
  [["--mode", "attach", "--workers"], "does not fit --workers"],
  [["--scope", "billing=rw:subs/*"], "give --new-tokens, too"],
  [["--scope", "rw:subs/*", "--new-tokens"], "give a name"],
  [["--scope", "billing=rw:subs/", "--new-tokens"], "end a prefix in /*"],
  [["--scope", "service=rw:subs/*", "--new-tokens"], "already has the key service-token"],
  [
    ["--inbox", "hold/=shop", "--state-prefix", "holds/", "--store-secret", "db"],
    "add it to --state-prefix",
  ],
  [
    ["--inbox", "holds/a/=shop,cart/", "--state-prefix", "holds/,carts/", "--store-secret", "db"],
    "names cart/,",
  ],
  [["--image", "a", "--mode", "library"], "give its image as --service-image"],
  [["--root-cert", "a.pem", "--store", "postgres://db/a?sslmode=disable"], "remove sslmode"],
  [["--http"], "which always has that listener"],
  [["--grpc", "--mode", "library"], "which has no listener for gRPC"],
  [["--new-tokens", "--mode", "library"], "which has no listener for clients"],
])("%p is refused", async (flags, fix) => {
  const { code, stdout, stderr } = await cli(["k8s", "manifest", ...flags]);
  expect({ code, stdout }).toEqual({ code: 2, stdout: "" });
  expect(stderr).toStartWith(`hedgerow k8s manifest: ${flags[0]} `);
  expect(stderr).toContain(fix);
});
