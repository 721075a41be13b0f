// Pods with a document server beside a node, and clients that edit documents there.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { HocuspocusProvider } from "@hocuspocus/provider";
import { applyUpdate, Doc } from "yjs";
import { temporaryFolder } from "../kit/at-end.ts";
import { Cluster, freePlaces, type Node } from "./processes.ts";
import { until } from "../kit/wait.ts";
import { TcpBalancer } from "./tcp-balancer.ts";

const SERVER = join(import.meta.dir, "children/editing-server.mjs");

interface Pod {
  readonly node: Node;
  /** Ports of the server, and of the node's route to it. */
  readonly ports: { readonly server: number; readonly route: number };
  server: Bun.Subprocess;
}

export class EditingPods implements AsyncDisposable {
  private constructor(
    readonly pods: readonly Pod[],
    private readonly folder: string,
    private readonly cluster: Cluster,
    private readonly balancer: TcpBalancer,
  ) {}

  /** `isRouted`: clients reach the servers through the nodes. */
  static async start({ isRouted = true } = {}): Promise<EditingPods> {
    const folder = await temporaryFolder();
    const places = freePlaces(3).map((place) => {
      const [server, route] = place.spare;
      const to = `HEDGEROW_ROUTE_TO=http://127.0.0.1:${server}`;
      return { ...place, within: ["env", `HEDGEROW_ROUTE=127.0.0.1:${route}`, to] };
    });
    const flags = ["--shards", "251", "--route-header", "document"];
    const cluster = await Cluster.start({ places, flags, lease: "20s" });
    const pods = places.map(({ spare: [server, route] }, i) => ({
      node: cluster.nodes[i] as Node,
      ports: { server, route },
      server: startServer(server, folder),
    }));
    const targets = pods.map(({ ports }) => `127.0.0.1:${isRouted ? ports.route : ports.server}`);
    const balancer = await TcpBalancer.start(targets);
    const editing = new EditingPods(pods, folder, cluster, balancer);
    await Promise.all(pods.map(isUp));
    await cluster.settled();
    return editing;
  }

  /** Opens a document through any pod. */
  open(document: string): Editor {
    return new Editor(`${this.balancer.url.replace("http", "ws")}?document=${document}`, document);
  }

  /** Ends a pod in the order that docs/guide/sidecar.md gives, and starts the next one. */
  async replace(pod: Pod): Promise<void> {
    pod.node.signal("SIGTERM");
    await pod.node.exited();
    await stopServer(pod);
    pod.server = startServer(pod.ports.server, this.folder);
    pod.node.start();
    await isUp(pod);
  }

  /** Stops the servers. Returns the stored text of a document. */
  async stored(document: string): Promise<string> {
    await Promise.all(this.pods.map(stopServer));
    const doc = new Doc();
    const updates = await readFile(join(this.folder, document), "latin1");
    for (const update of updates.split("\n").slice(0, -1)) {
      applyUpdate(doc, Buffer.from(update, "base64"));
    }
    return doc.getText().toString();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.balancer[Symbol.asyncDispose]();
    await this.cluster[Symbol.asyncDispose]();
    for (const { server } of this.pods) server.kill("SIGKILL");
    await Promise.all(this.pods.map(({ server }) => server.exited));
  }
}

/** One client of a document, which reconnects by the rules of its library. */
export class Editor {
  /** Close codes of the client's connections. */
  readonly closeCodes: number[] = [];
  readonly #provider: HocuspocusProvider;

  constructor(url: string, name: string) {
    this.#provider = new HocuspocusProvider({ url, name, document: new Doc() });
    this.#provider.configuration.websocketProvider.on(
      "close",
      ({ event }: { event: { code: number } }) => this.closeCodes.push(event.code),
    );
  }

  get text(): string {
    return this.#provider.document.getText().toString();
  }

  /** Whether the server has all of this client's text. */
  get isSaved(): boolean {
    return this.#provider.isSynced && !this.#provider.hasUnsyncedChanges;
  }

  type(line: string): void {
    const text = this.#provider.document.getText();
    text.insert(text.length, `${line}\n`);
  }

  leave(): void {
    this.#provider.destroy();
  }
}

function startServer(port: number, folder: string) {
  return Bun.spawn(["node", SERVER, `${port}`, folder], { stdout: "inherit", stderr: "inherit" });
}

async function stopServer({ server }: Pod): Promise<void> {
  server.kill("SIGTERM");
  await server.exited;
}

function isUp({ ports }: Pod): Promise<unknown> {
  const answers = () =>
    fetch(`http://127.0.0.1:${ports.route}/`).then(
      ({ ok }) => ok,
      () => false,
    );
  return until("the server answers through its node", answers);
}
