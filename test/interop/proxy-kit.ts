// Real proxies in front of real nodes, configured as in docs/reference/protocol.md. The configurations of nginx and HAProxy
// are read from that page. This file imports nothing from src.
import { mkdtemp, rm } from "node:fs/promises";
import { connect, type NetConnectOpts } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { freePorts } from "../kit/ports.ts";
import { until } from "../kit/wait.ts";
import { ManualConfiguration } from "./manual-proxies.ts";

/** The listeners behind a proxy, each as `host:port`. */
export interface Backends {
  readonly http: readonly string[];
  readonly grpc: readonly string[];
  /** Idle timeout in seconds; undefined: the proxy's default. */
  readonly idleS?: number | undefined;
  /** Whether nginx keeps its default limit of 1 MiB for the body of a request. */
  readonly limitsBodies?: boolean;
  /** If set, nginx passes only HedgerowService, and has this directive for all other paths. */
  readonly otherPaths?: string;
  /** Whether Envoy retries as Istio 1.23 does by default, and reports the number of its attempts. */
  readonly retriesAfter503?: boolean;
  /** Whether HAProxy balances TCP connections, as a Service does. Default: it balances requests. */
  readonly balancesConnections?: boolean;
  /** Whether HAProxy makes no health checks of the HTTP listeners, and uses each only after `setReady`. */
  readonly awaitsReadiness?: boolean;
  /** The path of HAProxy's health checks. Default: the manual's. */
  readonly healthPath?: string;
  /** The beginnings of directives that nginx or HAProxy lacks, though the manual has them. */
  readonly omitted?: readonly string[];
}

interface Ports {
  readonly http: number;
  readonly grpc: number;
}

interface Program {
  /** Name of the configuration file in the proxy's folder. */
  readonly file: string;
  readonly config: (backends: Backends, ports: Ports, folder: string) => string;
  readonly command: (file: string, folder: string, ports: Ports) => string[];
  /** Ends the proxy at once. */
  readonly stop: NodeJS.Signals;
  /** Ends the proxy after its requests, or after its grace period. */
  readonly drain: NodeJS.Signals;
}

const lines = (items: readonly string[], line: (item: string, i: number) => string) =>
  items.map(line).join("\n");

const nginx: Program = {
  file: "nginx.conf",
  stop: "SIGTERM",
  drain: "SIGQUIT",
  command: (file, folder) => ["nginx", "-p", folder, "-e", "stderr", "-c", file],
  config: ({ http, grpc, idleS, limitsBodies, otherPaths, omitted = [] }, ports, folder) => {
    const manual = new ManualConfiguration("nginx")
      .withNodes(http)
      .without([...omitted, ...(limitsBodies ? ["client_max_body_size"] : [])])
      .replace(/listen 80;/, `listen 127.0.0.1:${ports.http};`)
      .replace(
        /^http \{/m,
        `http {
  access_log off;
  client_body_temp_path ${folder}/body; proxy_temp_path ${folder}/proxy;
  fastcgi_temp_path ${folder}/f; uwsgi_temp_path ${folder}/u; scgi_temp_path ${folder}/s;
  ${idleS === undefined ? "" : `proxy_read_timeout ${idleS}s; grpc_read_timeout ${idleS}s;`}
  upstream hedgerow-grpc { ${lines(grpc, (each) => `server ${each};`)} }
  server {
    listen 127.0.0.1:${ports.grpc} http2;
    location / { grpc_pass grpc://hedgerow-grpc; }
  }`,
      );
    if (otherPaths !== undefined) {
      const locations = `location / { ${otherPaths}; } location /hedgerow.v1.HedgerowService/ {`;
      manual.replace(/location \/ \{\n/, `${locations}\n`);
    }
    return `daemon off; user root; pid ${folder}/nginx.pid; error_log stderr crit;\n${manual.text}`;
  },
};

const haproxy: Program = {
  file: "haproxy.cfg",
  stop: "SIGTERM",
  drain: "SIGUSR1",
  command: (file) => ["haproxy", "-f", file],
  config: (backends, ports, folder) => {
    const { http, grpc, idleS, balancesConnections, awaitsReadiness, healthPath } = backends;
    const manual = new ManualConfiguration("haproxy")
      .withNodes(http)
      .without(backends.omitted ?? [])
      .replace(/^global$/m, `global\n  stats socket ${folder}/admin.sock level admin`)
      .replace(/bind :80/, `bind 127.0.0.1:${ports.http}`);
    if (idleS !== undefined) manual.replace(/(timeout (?:client|server)) \w+/g, `$1 ${idleS}s`);
    if (balancesConnections) manual.replace(/^listen hedgerow$/m, "$&\n  mode tcp");
    if (awaitsReadiness) manual.replace(/(server http.*) check$/gm, "$1 disabled");
    if (healthPath !== undefined) manual.replace(/(httpchk GET) \S+/, `$1 ${healthPath}`);
    return `${manual.text}listen hedgerow-grpc
  bind 127.0.0.1:${ports.grpc} proto h2
${lines(grpc, (each, i) => `  server grpc${i} ${each} check proto h2`)}
`;
  },
};

const caddy: Program = {
  file: "Caddyfile",
  stop: "SIGKILL",
  drain: "SIGTERM",
  command: (file) => ["caddy", "run", "--adapter", "caddyfile", "--config", file],
  config: ({ http, grpc }, ports) => `
{
  admin off
  auto_https off
  grace_period 2s
  servers {
    protocols h1 h2c
  }
}
http://127.0.0.1:${ports.http} {
  reverse_proxy ${http.join(" ")} {
    health_uri /servingz
    health_interval 1s
  }
}
http://127.0.0.1:${ports.grpc} {
  reverse_proxy ${grpc.map((each) => `h2c://${each}`).join(" ")} {
    lb_try_duration 5s
  }
}
`,
};

const envoy: Program = {
  file: "envoy.json",
  stop: "SIGTERM",
  drain: "SIGTERM", // Envoy has no graceful signal
  command: (file) => [
    ...["envoy", "--config-path", file, "--disable-hot-restart"],
    ...["--concurrency", "1", "--log-level", "error"],
  ],
  config: ({ http, grpc, idleS, retriesAfter503 }, ports) =>
    JSON.stringify({
      static_resources: {
        listeners: [
          envoyListener("http", ports.http, {
            timeout: `${idleS ?? 0}s`,
            ...(retriesAfter503 && { retry_policy: ISTIO_RETRIES }),
          }),
          envoyListener("grpc", ports.grpc, { timeout: "0s" }),
        ],
        clusters: [envoyCluster("http", http, {}), envoyCluster("grpc", grpc, HTTP2)],
      },
    }),
};

const ISTIO_RETRIES = {
  retry_on: "connect-failure,refused-stream,unavailable,cancelled,retriable-status-codes",
  retriable_status_codes: [503],
  num_retries: 2,
};

const TYPES = "type.googleapis.com/envoy.extensions";
const HTTP2 = {
  typed_extension_protocol_options: {
    "envoy.extensions.upstreams.http.v3.HttpProtocolOptions": {
      "@type": `${TYPES}.upstreams.http.v3.HttpProtocolOptions`,
      explicit_http_config: { http2_protocol_options: {} },
    },
  },
};

function envoyListener(name: string, port: number, route: object) {
  const manager = {
    "@type": `${TYPES}.filters.network.http_connection_manager.v3.HttpConnectionManager`,
    stat_prefix: name,
    http_filters: [
      {
        name: "envoy.filters.http.router",
        typed_config: { "@type": `${TYPES}.filters.http.router.v3.Router` },
      },
    ],
    route_config: {
      virtual_hosts: [
        {
          name,
          domains: ["*"],
          include_attempt_count_in_response: "retry_policy" in route,
          routes: [{ match: { prefix: "/" }, route: { cluster: name, ...route } }],
        },
      ],
    },
  };
  const filter = { name: "envoy.filters.network.http_connection_manager", typed_config: manager };
  return {
    name,
    address: { socket_address: { address: "127.0.0.1", port_value: port } },
    filter_chains: [{ filters: [filter] }],
  };
}

function envoyCluster(name: string, backends: readonly string[], protocol: object) {
  const endpoints = backends.map((backend) => {
    const [address, port] = backend.split(":");
    return { endpoint: { address: { socket_address: { address, port_value: Number(port) } } } };
  });
  const load_assignment = { cluster_name: name, endpoints: [{ lb_endpoints: endpoints }] };
  return { name, type: "STATIC", load_assignment, ...protocol };
}

/** Without a backend it has no route, as in Kubernetes without a ready pod. It passes no gRPC. */
const traefik: Program = {
  file: "routes.yaml",
  stop: "SIGKILL",
  drain: "SIGTERM",
  command: (file, _, ports) => [
    ...[
      "traefik",
      `--providers.file.filename=${file}`,
      "--providers.providersThrottleDuration=10ms",
    ],
    ...["--global.checkNewVersion=false", "--global.sendAnonymousUsage=false"],
    ...Object.entries(ports).map(
      ([name, port]) => `--entryPoints.${name}.address=127.0.0.1:${port}`,
    ),
  ],
  config: ({ http }) => {
    const servers = http.map((host) => ({ url: `http://${host}` }));
    const hedgerow = { rule: "PathPrefix(`/`)", service: "hedgerow" };
    const services = { hedgerow: { loadBalancer: { servers } } };
    return JSON.stringify({
      http: { services, ...(http.length > 0 && { routers: { hedgerow } }) },
    });
  },
};

const PROGRAMS = { nginx, haproxy, caddy, envoy, traefik } as const;
export type ProxyName = keyof typeof PROGRAMS;
/** The proxies whose configuration the manual shows. */
export const PROXIES: ProxyName[] = ["nginx", "haproxy", "caddy", "envoy"];

export class RealProxy implements AsyncDisposable {
  #child: Bun.Subprocess<"ignore", "ignore", "pipe"> | null = null;

  private constructor(
    private readonly program: Program,
    private readonly folder: string,
    private readonly ports: Ports,
  ) {}

  static async start(name: ProxyName, backends: Backends): Promise<RealProxy> {
    const program = PROGRAMS[name];
    const folder = await mkdtemp(join(tmpdir(), `hedgerow-${name}-`));
    const [http = 0, grpc = 0] = await freePorts(2);
    const ports = { http, grpc };
    const proxy = new RealProxy(program, folder, ports);
    await proxy.configure(backends);
    await proxy.#start();
    return proxy;
  }

  get url(): string {
    return `http://127.0.0.1:${this.ports.http}`;
  }

  get pid(): number {
    return this.#child?.pid ?? Number.NaN;
  }

  /** `host:port` */
  get grpc(): string {
    return `127.0.0.1:${this.ports.grpc}`;
  }

  /** Writes the configuration. Only Traefik reads it again while it runs. */
  async configure(backends: Backends): Promise<void> {
    const { program, folder, ports } = this;
    await Bun.write(join(folder, program.file), program.config(backends, ports, folder));
  }

  /** Makes HAProxy use the HTTP listener with this index, or avoid it. Open connections stay. */
  async setReady(index: number, isReady: boolean): Promise<void> {
    const state = isReady ? "ready" : "maint";
    const response = await this.#command(`set server hedgerow/http${index} state ${state}`);
    if (response !== "") throw new Error(`haproxy has refused the change: ${response}`);
  }

  /** The HTTP status of HAProxy's last check of the listener with this index; "" before the first. */
  async checkedStatus(index: number): Promise<string> {
    const [names = [], ...rows] = (await this.#command("show stat"))
      .split("\n")
      .map((row) => row.split(","));
    const row = rows.find(([, server]) => server === `http${index}`);
    return row?.[names.indexOf("check_code")] ?? "";
  }

  async #command(line: string): Promise<string> {
    const path = join(this.folder, "admin.sock");
    await until("HAProxy takes commands", () => isListening({ path })); // the file comes earlier
    const socket = connect(path);
    socket.write(`${line}\n`);
    return (await text(socket)).trim();
  }

  /** Restarts the proxy at once, which breaks all its connections. */
  async restart(): Promise<void> {
    await this.#stop();
    await this.#start();
  }

  /** Restarts the proxy after its requests have ended. */
  async restartGracefully(): Promise<void> {
    await this.#stop(this.program.drain);
    await this.#start();
  }

  async #start(): Promise<void> {
    const words = this.program.command(
      join(this.folder, this.program.file),
      this.folder,
      this.ports,
    );
    const child = Bun.spawn(words, {
      stdin: "ignore",
      stdout: "ignore",
      stderr: "pipe",
      env: { ...process.env, HOME: this.folder },
    });
    this.#child = child;
    const said = new Response(child.stderr).text();
    await until(`${words[0]} listens`, async () => {
      if (child.exitCode !== null) throw new Error(`${words[0]} ended: ${await said}`);
      const { http, grpc } = this.ports;
      const host = "127.0.0.1";
      return (await isListening({ host, port: http })) && (await isListening({ host, port: grpc }));
    });
  }

  async #stop(signal = this.program.stop): Promise<void> {
    this.#child?.kill(signal);
    await this.#child?.exited;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#stop();
    await rm(this.folder, { recursive: true, force: true });
  }
}

function isListening(address: NetConnectOpts): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(address, () => {
      socket.destroy();
      resolve(true);
    });
    socket.on("error", () => resolve(false));
  });
}
