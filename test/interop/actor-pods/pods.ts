// Pods with a node and an attached service. The service takes its node's URL, and prints "attached".
import type { Process } from "../../kit/cli/process-kit.ts";
import { serve, startProcess } from "../../kit/cli/serve-kit.ts";
import type { StoreSettings } from "../../process/stores.ts";

export interface PodTemplate {
  readonly folder: string;
  readonly store: StoreSettings;
  readonly prefix: string;
  /** Default: today's program. */
  readonly nodeProgram?: readonly string[] | undefined;
}

export class Pod {
  private constructor(
    readonly url: string,
    /** The node's address among its peers. */
    readonly peer: string,
    private readonly node: Process,
    readonly service: Process,
  ) {}

  static async start(template: PodTemplate, command: readonly string[]): Promise<Pod> {
    const { folder, store, prefix, nodeProgram } = template;
    const flags = ["--attach", "--shards", "31", "--state-prefix", prefix, "--lease", "5s"];
    const node = await serve(folder, [...flags, ...store.flags], nodeProgram, store.env);
    const service = startProcess([node.url], folder, {}, command);
    await service.waitForOutput(/^attached$/m);
    return new Pod(node.url, node.peer, node.process, service);
  }

  /** Ends the service, and then its node. */
  async end(signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    for (const process of [this.service, this.node]) {
      process.child.kill(signal);
      await process.ended();
    }
  }
}
