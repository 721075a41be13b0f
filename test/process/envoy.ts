// Envoy with the configuration of deploy/envoy. The test names the endpoints, as a control plane would.
import { mkdtemp, rename, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePorts } from "../kit/ports.ts";
import { until } from "../kit/wait.ts";

const CONFIG = join(import.meta.dir, "../../deploy/envoy/envoy.yaml");
/** Response header with the endpoint that Envoy chose: `ip:port`. */
export const ENDPOINT_HEADER = "x-endpoint";

interface RouteConfig {
  response_headers_to_add?: unknown;
  readonly virtual_hosts: [{ readonly routes: { readonly route: { hash_policy: unknown } }[] }];
}

/** The parts of the configuration that differ in a test. */
interface EnvoyConfig {
  readonly static_resources: {
    readonly listeners: [
      {
        address: unknown;
        readonly filter_chains: [{ filters: [{ typed_config: { route_config: RouteConfig } }] }];
      },
    ];
    clusters: Record<string, unknown>[];
  };
}

export class Envoy implements AsyncDisposable {
  private constructor(
    readonly url: string,
    private readonly adminUrl: string,
    private readonly folder: string,
    private readonly child: Bun.Subprocess,
  ) {}

  /** `endpoints` are `ip:port`. `hashPolicy` replaces that of the configuration. */
  static async start(endpoints: readonly string[], hashPolicy?: unknown): Promise<Envoy> {
    const folder = await mkdtemp(join(tmpdir(), "hedgerow-envoy-"));
    const [port = 0, adminPort = 0] = freePorts(2);
    await writeEndpoints(folder, endpoints);
    const admin = { address: loopback(adminPort) };
    const config = join(folder, "envoy.yaml");
    await Bun.write(
      config,
      JSON.stringify({ ...(await testConfig(folder, port, hashPolicy)), admin }),
    );
    const flags = ["--disable-hot-restart", "--concurrency", "1", "--log-level", "error"];
    const child = Bun.spawn(["envoy", "--config-path", config, ...flags], {
      stdout: "ignore",
      stderr: "inherit",
    });
    const envoy = new Envoy(
      `http://127.0.0.1:${port}`,
      `http://127.0.0.1:${adminPort}`,
      folder,
      child,
    );
    await until("Envoy answers", () =>
      fetch(envoy.url).then(
        () => true,
        () => false,
      ),
    );
    return envoy;
  }

  /** Resolves when Envoy has read the endpoints. */
  async setEndpoints(endpoints: readonly string[]): Promise<void> {
    await writeEndpoints(this.folder, endpoints);
    await until("Envoy has read the endpoints", async () => {
      const clusters = await (await fetch(`${this.adminUrl}/clusters`)).text();
      const listed = clusters.match(/[\d.]+:\d+(?=::health_flags)/g);
      return Bun.deepEquals(new Set(listed), new Set(endpoints));
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.child.kill("SIGKILL");
    await this.child.exited;
    await rm(this.folder, { recursive: true });
  }
}

const loopback = (port: number) => ({ socket_address: { address: "127.0.0.1", port_value: port } });

/** deploy/envoy on a free port, with endpoints from a file instead of DNS. */
async function testConfig(folder: string, port: number, hashPolicy: unknown): Promise<object> {
  const config = Bun.YAML.parse(await Bun.file(CONFIG).text()) as EnvoyConfig;
  const [listener] = config.static_resources.listeners;
  listener.address = loopback(port);
  const [{ typed_config: http }] = listener.filter_chains[0].filters;
  http.route_config.response_headers_to_add = [
    { header: { key: ENDPOINT_HEADER, value: "%UPSTREAM_REMOTE_ADDRESS%" } },
  ];
  for (const { route } of http.route_config.virtual_hosts[0].routes) {
    route.hash_policy = hashPolicy ?? route.hash_policy;
  }
  config.static_resources.clusters = config.static_resources.clusters.map(
    ({ dns_refresh_rate: _, load_assignment: __, ...rest }) => ({
      ...rest,
      type: "EDS",
      eds_cluster_config: {
        service_name: "hedgerow",
        eds_config: { path_config_source: { path: endpointsPath(folder) } },
      },
    }),
  );
  return { ...config, node: { id: "test", cluster: "test" } };
}

/** Envoy reads the file again when another file replaces it. */
async function writeEndpoints(folder: string, endpoints: readonly string[]): Promise<void> {
  const assignment = {
    "@type": "type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment",
    cluster_name: "hedgerow",
    endpoints: [
      {
        lb_endpoints: endpoints.map((endpoint) => {
          const [address, port] = endpoint.split(":");
          return {
            endpoint: { address: { socket_address: { address, port_value: Number(port) } } },
          };
        }),
      },
    ],
  };
  const next = join(folder, "next.json");
  await Bun.write(next, JSON.stringify({ resources: [assignment] }));
  await rename(next, endpointsPath(folder));
}

function endpointsPath(folder: string): string {
  return join(folder, "endpoints.json");
}
