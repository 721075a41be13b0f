import { atEnd } from "../../kit/at-end.ts";
import { Process } from "../../kit/cli/process-kit.ts";
import { freePort } from "../../kit/ports.ts";
import { until } from "../../kit/wait.ts";

const RESTART_PAUSE_MS = 1_000;

/** A `hedgerow serve` that is restarted whenever it ends, as by Kubernetes or systemd. It stops when the test ends. */
export class SupervisedNode {
  readonly url: string;
  /** All processes so far. */
  readonly processes: Process[] = [];
  readonly #argv: readonly string[];
  #isEnabled = false;
  #supervising: Promise<void> = Promise.resolve();

  constructor(
    store: string,
    private readonly folder: string,
  ) {
    const [http, peer] = [`127.0.0.1:${freePort()}`, `127.0.0.1:${freePort()}`];
    this.url = `http://${http}`;
    this.#argv = ["serve", "--store", store, "--http-addr", http, "--peer-addr", peer];
    atEnd(() => this.stop());
    this.start();
  }

  start(): void {
    this.#isEnabled = true;
    this.#supervising = this.#supervise();
  }

  /** Ends the process. No other starts until `start`. */
  async stop(): Promise<void> {
    this.#isEnabled = false;
    this.kill();
    await this.#supervising;
  }

  kill(): void {
    this.processes.at(-1)?.child.kill("SIGKILL");
  }

  async untilReady(): Promise<void> {
    const isReady = () =>
      fetch(`${this.url}/readyz`).then(
        ({ ok }) => ok,
        () => false,
      );
    await until("the node is ready", isReady);
  }

  async #supervise(): Promise<void> {
    while (this.#isEnabled) {
      const process = new Process(this.#argv, this.folder);
      this.processes.push(process);
      await process.ended();
      if (this.#isEnabled) await Bun.sleep(RESTART_PAUSE_MS);
    }
  }
}
