// One language's runner, attached to a cluster of its own.
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { type Cluster, connect, HedgerowError, textOf } from "../../src/client/index.ts";
import { atEnd, temporaryFolder } from "../kit/at-end.ts";
import { serve } from "../kit/cli/serve-kit.ts";
import { LANGUAGES, type Language } from "./case.ts";
import type { Programs } from "./programs.ts";

const PREFIXES = ["calls/", "written/", "read/"];

/** The verdict is "same", or the value that has arrived in place of the right one. */
export type Response =
  { readonly verdict: string } | { readonly code: string; readonly message: string };

export type Services = Readonly<Record<Language, Service>>;

export async function startServices(programs: Programs): Promise<Services> {
  const start = async (language: Language) => [language, await Service.start(programs[language])];
  return Object.fromEntries(await Promise.all(LANGUAGES.map(start)));
}

export class Service {
  readonly #lines: AsyncIterator<string>;

  private constructor(
    private readonly url: string,
    readonly cluster: Cluster,
    private readonly runner: Bun.Subprocess<"pipe", "pipe", "inherit">,
  ) {
    this.#lines = createInterface({ input: Readable.from(runner.stdout) })[Symbol.asyncIterator]();
  }

  static async start(commandAt: Programs[Language]): Promise<Service> {
    const flags = [
      "--attach",
      "--shards",
      "7",
      ...PREFIXES.flatMap((each) => ["--state-prefix", each]),
    ];
    const { url } = await serve(await temporaryFolder(), flags);
    const runner = Bun.spawn([...commandAt(url)], { stdin: "pipe", stderr: "inherit" });
    const cluster = connect(url, { timeoutMs: 60_000 });
    atEnd(async () => {
      runner.kill("SIGKILL");
      await Promise.all([runner.exited, cluster.close()]);
    });
    const service = new Service(url, cluster, runner);
    await service.takeWarnings(); // the runner responds once it has attached
    return service;
  }

  /** Lets the runner call a case's method at `owner`. */
  call(way: "argument" | "result", number: number, owner: Service): Promise<Response> {
    return this.#ask(`${way} ${number} ${owner.url}`);
  }

  /** Calls one of the runner's own methods. */
  async step(key: string, method: string, ...args: unknown[]): Promise<Response> {
    try {
      const reply = await this.cluster.sendToOwner(key, JSON.stringify({ method, args }));
      return { verdict: JSON.parse(textOf(reply)) ?? "same" };
    } catch (error) {
      const { code, message } = HedgerowError.from(error);
      return { code, message };
    }
  }

  /** The warnings since the last call. */
  takeWarnings(): Promise<string[]> {
    return this.#ask("warnings");
  }

  async #ask<Result>(command: string): Promise<Result> {
    this.runner.stdin.write(`${command}\n`);
    await this.runner.stdin.flush();
    const { done, value } = await this.#lines.next();
    if (done) throw new Error(`the runner has ended during the command "${command}"`);
    return JSON.parse(value);
  }
}
