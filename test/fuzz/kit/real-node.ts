import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createHttpApp } from "../../../src/http/app.ts";
import { HttpListener } from "../../../src/http/listener.ts";
import { Hedgerow } from "../../../src/hedgerow.ts";
import type { HedgerowOptions } from "../../../src/node/options/options.ts";
import type { IdleControl } from "../../../src/rpc/server.ts";
import { systemClock } from "../../../src/runtime/system.ts";
import { until } from "../../kit/wait.ts";
import { RecordingLogger } from "../../kit/rpc/nodes.ts";
import { loneApi } from "../../kit/http/lone-api.ts";

/** Options of a call whose deadline is not the subject. */
export const PATIENT = { timeoutMs: 60_000 };

/** A node with its listeners and a new SQLite file. */
export class RealNode implements AsyncDisposable {
  private constructor(
    readonly node: Hedgerow,
    readonly http: HttpListener,
    /** Calls the HTTP listener's app without a socket. */
    readonly ask: (request: Request) => Response | Promise<Response>,
    readonly logger: RecordingLogger,
    private readonly end: () => Promise<void>,
  ) {}

  /** Resolves when the node leads. `prepare` gets the path of its SQLite file before the node opens it. */
  static async start(
    prepare = async (_path: string) => {},
    options: HedgerowOptions = {},
  ): Promise<RealNode> {
    const directory = mkdtempSync(join(tmpdir(), "hedgerow-fuzz-"));
    const path = join(directory, "fuzz.db");
    await prepare(path);
    const logger = new RecordingLogger();
    const node = await Hedgerow.start(
      {
        store: `sqlite:${path}`,
        address: "127.0.0.1:0",
        lease: "60s",
        onSend: (data) => data,
        onBroadcast: (data) => data,
        ...options,
      },
      PATIENT,
    );
    const clock = systemClock();
    const http = new HttpListener({ address: "127.0.0.1:0", clock });
    const rules = { boundHost: http.host, hosts: [], origins: [] };
    const api = loneApi(node, clock);
    const app = createHttpApp({ node, api, hostname: "pod-1", rules, logger, clock });
    http.serve(app);
    const quiet: IdleControl = { timeout() {} };
    const ask = (request: Request) => app.fetch(request, quiet);
    await until("it leads", () => node.isLeader);
    return new RealNode(node, http, ask, logger, async () => {
      await http.stop();
      await node.stop();
      rmSync(directory, { recursive: true });
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.end();
  }
}
