import { join } from "node:path";
import { Process } from "../../kit/cli/process-kit.ts";
import { until } from "../../kit/wait.ts";
import { freePort } from "../../kit/ports.ts";

const LIBRARY = join(import.meta.dir, "../../../src/index.ts");

/** Lines that the program prints when its node gains and loses the lease. */
export const LEADS = "leads";
export const RESIGNED = "resigned";

/** Source of a program with the library's `Hedgerow`, and `start(name)`, which starts a node on a free port. */
export function programSource(body: string): string {
  return `
    import { Hedgerow } from ${JSON.stringify(LIBRARY)};
    const start = (port = ${freePort()}) => Hedgerow.start({
      store: process.env.STORE ?? "sqlite:cluster.db",
      address: \`127.0.0.1:\${port}\`,
      tls: "none",
      lease: "60s",
      onLeaderChange: (leads) => console.log(leads ? "${LEADS}" : "${RESIGNED}"),
    });
    ${body}
  `;
}

interface RunOptions {
  readonly flags?: readonly string[];
  readonly under?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

/** A program in a process of its own. */
export class Program extends Process implements AsyncDisposable {
  get output(): string {
    return this.stdout + this.stderr;
  }

  /** Writes `source` to `folder` and runs it, with Bun's `flags`, or below the command `under`. */
  static async run(
    folder: string,
    source: string,
    { flags = [], under = [], env = {} }: RunOptions = {},
  ): Promise<Program> {
    const path = join(folder, "program.ts");
    await Bun.write(path, source);
    return new Program([...flags, path], folder, env, [...under, process.execPath]);
  }

  /** Waits until `text` was printed `times`. */
  async printed(text: string, times = 1): Promise<void> {
    const what = `${text}, ${times} times`;
    await until(what, () => this.output.split(text).length > times).catch((error: Error) => {
      throw new Error(`${error.message}: ${this.output}`);
    });
  }

  /** Exit code, or name of the signal that ended the program. */
  async end(): Promise<number | string | null> {
    const code = await this.ended();
    return this.child.signalCode ?? code;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.child.kill("SIGKILL");
    await this.ended();
  }
}
