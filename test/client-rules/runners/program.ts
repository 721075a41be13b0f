// The TypeScript runner's words for a program that shuts down: see "Scripts of work" in ../README.md.
import type { ConnectedClient } from "../../../src/api/connected-client.ts";
import { realTime } from "../../../src/runtime/real-time.ts";

/** The state that all work of one case shares. */
export class Program {
  /** Each ends a schedule. */
  readonly scheduleEnds: (() => void)[] = [];
  readonly #flag = Promise.withResolvers<void>();
  #second: ConnectedClient | undefined;

  constructor(private readonly connect: () => ConnectedClient) {}

  async runWord([verb, argument]: string[]): Promise<void> {
    if (verb === "flag") this.#flag.resolve();
    else if (verb === "awaitFlag") await this.#flag.promise;
    else if (verb === "endAll") for (const end of this.scheduleEnds) end();
    else if (verb === "signal") await this.#signal();
    else if (verb === "second") {
      this.#second = this.connect();
      this.#second.whileLocked("second", () => sleep(Number(argument)));
    } else if (verb === "closeSecond") await this.#second?.close();
    else throw new Error(`no word ${verb}`);
  }

  /** With the program's own listener, the signal does not end the runner. A closed client no longer listens. */
  async #signal(): Promise<void> {
    process.once("SIGTERM", () => this.#flag.resolve());
    process.emit("SIGTERM", "SIGTERM");
    while (process.listenerCount("SIGTERM") > 0) await sleep(100);
  }
}

export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => realTime.after(ms, resolve));
}
