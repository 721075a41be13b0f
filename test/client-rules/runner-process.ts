// The protocol between the referee and a runner: one line of JSON for each command, and one for its report.
import type { Subprocess } from "bun";
import type { Call } from "./case.ts";

/** The next part of a response. The first part has the status and the headers. */
export interface ResponsePart {
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string>>;
  /** In base64. */
  readonly body?: string;
  readonly next: "more" | "end" | "break" | "refuse";
}

/** A command that acts on the client, and takes no time. */
export type Stimulus =
  | { readonly do: "call"; readonly number: number; readonly call: Call }
  | { readonly do: "cancel"; readonly number: number }
  | { readonly do: "respond"; readonly number: number; readonly part: ResponsePart };

export type Command =
  | {
      readonly do: "begin";
      readonly addresses: readonly string[];
      /** Default: the client's own. */
      readonly timeoutMs?: number | undefined;
      readonly shareRequests: boolean;
    }
  | Stimulus
  /** Several commands with one report. Finding that a client is idle is the costly part of a command. */
  | { readonly do: "together"; readonly commands: readonly Stimulus[] }
  /** Moves the clock until the first event, by at most `ms`. */
  | { readonly do: "wait"; readonly ms: number }
  /** Discards the case's client. */
  | { readonly do: "finish" };

/** `number` is that of a request, which the runner counts, or that of a call. */
export type RunnerEvent =
  | {
      readonly event: "request";
      readonly number: number;
      readonly url: string;
      readonly body: string;
      /** The header `connect-timeout-ms`; empty without one. */
      readonly timeout: string;
    }
  | { readonly event: "abort"; readonly number: number }
  | { readonly event: "return"; readonly number: number; readonly value: unknown }
  | {
      readonly event: "failure";
      readonly number: number;
      readonly code: string;
      readonly message: string;
    }
  | { readonly event: "element"; readonly number: number; readonly text: string }
  | { readonly event: "notice"; readonly text: string };

/** A runner reports when its client can do nothing more without a response, a call or the clock. */
export interface Report {
  /** Simulated milliseconds since the case began. */
  readonly nowMs: number;
  readonly events: readonly RunnerEvent[];
}

export class RunnerProcess implements AsyncDisposable {
  readonly #process: Subprocess<"pipe", "pipe", "inherit">;
  readonly #lines: AsyncIterator<string, void>;

  constructor(command: readonly string[]) {
    this.#process = Bun.spawn([...command], { stdio: ["pipe", "pipe", "inherit"] });
    this.#lines = linesOf(this.#process.stdout);
  }

  async run(command: Command): Promise<Report> {
    void this.#process.stdin.write(`${JSON.stringify(command)}\n`);
    await this.#process.stdin.flush();
    const { value: line = "" } = await this.#lines.next();
    if (line.startsWith("{")) return JSON.parse(line);
    throw new Error(`the runner has failed at "${command.do}": ${line || "see its output above"}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#process.kill("SIGKILL");
    await this.#process.exited;
  }
}

async function* linesOf(stream: ReadableStream<Uint8Array>): AsyncGenerator<string, void> {
  const utf8 = new TextDecoder();
  let rest = "";
  for await (const chunk of stream) {
    const lines = (rest + utf8.decode(chunk, { stream: true })).split("\n");
    rest = lines.pop() as string;
    yield* lines;
  }
}
