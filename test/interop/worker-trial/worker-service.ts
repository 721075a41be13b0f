import type { Service } from "../attach-trial/pod.ts";
import type { PodGroup } from "../state-trial/pod-group.ts";

/** The command of each worker. */
export type Commands = readonly (readonly string[])[];

/** The calls that `untilAllServe` makes at once. */
const PROBES = 6;

/** The workers of one service, like a Deployment. */
export class WorkerService {
  readonly #commands = new Map<Service, readonly string[]>();

  /** `probe` calls a new key, if it can through this sender, and returns the id of the step that has replied. */
  constructor(
    readonly group: PodGroup,
    private readonly balancer: string,
    private readonly token: string,
    private readonly probe: (sender: Service) => Promise<string | undefined>,
  ) {}

  get workers(): Service[] {
    return this.group.serving;
  }

  async start(commands: Commands): Promise<void> {
    await Promise.all(commands.map((command) => this.#add(command)));
  }

  /** Starts another worker with the same driver. */
  async addCopyOf(worker: Service): Promise<void> {
    await this.#add(this.#commands.get(worker) as readonly string[]);
  }

  /** Stops the worker once its successor has attached. */
  async replace(worker: Service): Promise<void> {
    await this.addCopyOf(worker);
    await worker.stop();
  }

  /** Waits until each worker has replied to a new call. */
  async untilAllServe(): Promise<void> {
    const { workers, group } = this;
    const idle = new Set<Service | undefined>(workers);
    let turn = 0;
    const probe = async () => {
      const stepId = await this.probe(workers[turn++ % workers.length] as Service);
      idle.delete(group.serviceOf(stepId ?? ""));
    };
    await group.until("each worker gets steps", async () => {
      await Promise.all(Array.from({ length: PROBES }, probe));
      return idle.size === 0;
    });
  }

  async #add(command: readonly string[]): Promise<void> {
    const withToken = ["env", `DRIVER_TOKEN=${this.token}`, ...command];
    this.#commands.set(await this.group.addWorker(withToken, this.balancer), command);
  }
}
