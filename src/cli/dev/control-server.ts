import type { Runtime } from "../../runtime/runtime.ts";
import type { ReportedEvent } from "./events.ts";
import { isAction, type LocalNode } from "./local-node.ts";
import { DEV_HOST } from "./plan.ts";
import type { NodeRow } from "./node-row.ts";

/** Milliseconds between a response and its action, which may kill the node that relays the response. */
const RESPONSE_MS = 50;

interface LocalCluster {
  readonly nodes: readonly LocalNode[];
  readonly rows: readonly NodeRow[];
  readonly events: readonly ReportedEvent[];
}

/**
 * Listens for the dashboard's buttons, whose requests the nodes relay. Only the nodes know the URL, which contains a
 * secret.
 */
export class ControlServer implements Disposable {
  readonly url: string;
  readonly #path: string;
  readonly #server: Bun.Server<undefined>;
  cluster: LocalCluster = { nodes: [], rows: [], events: [] };

  constructor(private readonly runtime: Runtime) {
    const { random } = runtime;
    this.#path = `/${random.id()}${random.id()}`;
    this.#server = Bun.serve({
      hostname: DEV_HOST,
      port: 0,
      reusePort: false,
      development: false,
      fetch: (request) => this.#fetch(request),
    });
    this.url = `http://${DEV_HOST}:${this.#server.port}${this.#path}`;
  }

  [Symbol.dispose](): void {
    void this.#server.stop(true);
  }

  /**
   * Runs the action in a body such as `node=2&action=kill`. Responds with the cluster's state, also to an empty body.
   */
  async #fetch(request: Request): Promise<Response> {
    if (URL.parse(request.url)?.pathname !== this.#path) return new Response(null, { status: 404 });
    const form = new URLSearchParams(await request.text());
    const { node: number, action = "" } = Object.fromEntries(form);
    const node = this.cluster.nodes.find(({ planned }) => `${planned.number}` === number);
    if (node !== undefined && isAction(action))
      this.runtime.clock.schedule(RESPONSE_MS, () => void node.act(action));
    else if (form.size > 0) return new Response(null, { status: 400 });
    return Response.json(this.#shown());
  }

  #shown() {
    const { nodes, rows, events } = this.cluster;
    const shown = nodes.map(({ planned, exit, isPaused, isCutOff }) => {
      const row = rows.find(({ node }) => node === planned.number);
      return {
        number: planned.number,
        port: planned.httpPort,
        address: `${DEV_HOST}:${planned.peerPort}`,
        role: row?.role ?? "",
        state: row?.state ?? "starting",
        isRunning: exit === null,
        isPaused,
        isCutOff,
      };
    });
    return { nodes: shown, events };
  }
}
