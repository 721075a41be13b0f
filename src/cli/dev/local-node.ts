import { sleep } from "../../runtime/operation.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { lineReader } from "../../runtime/text.ts";
import type { Environment } from "../flag.ts";
import { NODE_COMMANDS } from "./node-commands.ts";
import type { PlannedNode } from "./plan.ts";

/** Maximum attempts to pause a process while it does not write. */
const MAX_PAUSES = 20;
/** Milliseconds to finish a write. */
const WRITE_MS = 5;
/** Milliseconds between the request to stop and the kill. */
const STOP_GRACE_MS = 8_000;
/** Maximum characters of a stderr line to keep. */
const MAX_LINE = 2_000;

export type NodeProcess = Bun.Subprocess<"pipe", "ignore", "pipe">;

export function spawnNode(argv: readonly string[], environment: Environment): NodeProcess {
  return Bun.spawn([...argv], {
    // Stays open for commands. The pipe closes when this process dies in any way.
    stdin: "pipe",
    stdout: "ignore",
    stderr: "pipe",
    env: { ...environment },
    // Detached from the terminal, so only this process gets Ctrl-C and stops the nodes in order.
    detached: true,
  });
}

/** Users' actions on a node, by name. */
const ACTIONS = {
  kill: (node: LocalNode) => node.kill(),
  pause: (node: LocalNode) => node.pause(),
  resume: (node: LocalNode) => node.resume(),
  "cut off": (node: LocalNode) => node.cutOff(),
  connect: (node: LocalNode) => node.reconnect(),
  restart: (node: LocalNode) => node.restart(),
};

export type Action = keyof typeof ACTIONS;

export function isAction(name: string): name is Action {
  return Object.hasOwn(ACTIONS, name);
}

/** A node of the local cluster, which can be killed, paused, cut off and restarted. A restart replaces its process. */
export class LocalNode {
  /** How the process ended; null while it runs. */
  exit: { readonly code: number | null; readonly signal: string | number | null } | null = null;
  /** Last line that the process wrote to stderr. */
  lastLine = "";
  /** Called with each line that the process writes to stderr. */
  onLogLine: (line: string) => void = () => {};
  /** Whether the process has ever responded. */
  hasAnswered = false;
  isPaused = false;
  /** Whether the node cannot reach its peers and the store. */
  isCutOff = false;
  /** When the node's current problem began, by the clock; null: no problem. */
  failingSince: number | null = null;
  #process: NodeProcess;
  #exited: Promise<void>;
  #isRestarting = false;
  #isEnded = false;

  constructor(
    readonly planned: PlannedNode,
    private readonly clock: Clock,
    private readonly spawn: () => NodeProcess,
    /** Checks that no process holds the store's write lock. */
    private readonly takesWrites: () => Promise<boolean>,
  ) {
    this.#process = spawn();
    this.#exited = this.#follow(this.#process);
  }

  get pid(): number {
    return this.#process.pid;
  }

  /** Whether the process was asked to stop. */
  get isStopping(): boolean {
    return this.#isRestarting || this.#isEnded;
  }

  /** Returns false if the action needs a process, and the process has ended. */
  act(action: Action): boolean {
    if (this.exit !== null && action !== "restart") return false;
    void ACTIONS[action](this);
    return true;
  }

  kill(): void {
    this.#markFailing();
    this.#process.kill("SIGKILL");
  }

  /** Stops the process between two writes. A paused process with SQLite's lock would block the other nodes. */
  async pause(): Promise<void> {
    this.#markFailing();
    this.isPaused = true;
    const process = this.#process;
    const isWanted = () => this.isPaused && this.#process === process;
    process.kill("SIGSTOP");
    for (let left = MAX_PAUSES; left > 0 && !(await this.takesWrites()) && isWanted(); left--) {
      process.kill("SIGCONT");
      await sleep(this.clock, WRITE_MS);
      if (isWanted()) process.kill("SIGSTOP");
    }
  }

  resume(): void {
    this.isPaused = false;
    this.#process.kill("SIGCONT");
    this.#recover();
  }

  cutOff(): void {
    this.#markFailing();
    this.isCutOff = true;
    this.#sendCommand(NODE_COMMANDS.cutOff);
  }

  reconnect(): void {
    this.isCutOff = false;
    this.#sendCommand(NODE_COMMANDS.reconnect);
    this.#recover();
  }

  /** Stops the process if it runs, and starts a new one. */
  async restart(): Promise<void> {
    if (this.#isRestarting) return;
    this.#isRestarting = true;
    if (this.isPaused) this.resume();
    if (this.isCutOff) this.reconnect();
    this.#markFailing();
    await this.#stopProcess();
    this.#isRestarting = false;
    if (this.#isEnded) return;
    this.#process = this.spawn();
    this.#exited = this.#follow(this.#process);
  }

  /** Stops the node permanently. */
  async stop(): Promise<void> {
    this.#isEnded = true;
    await this.#stopProcess();
  }

  /** Sends SIGTERM, and SIGKILL if the node does not stop in time. */
  async #stopProcess(): Promise<void> {
    if (this.isPaused) this.resume();
    if (this.exit !== null) return;
    this.#process.kill("SIGTERM");
    const kill = this.clock.schedule(STOP_GRACE_MS, () => this.#process.kill("SIGKILL"));
    await this.#exited;
    kill.cancel();
  }

  /** Records how a new process ends. Reads its stderr, so the process never blocks on a full pipe. */
  async #follow(process: NodeProcess): Promise<void> {
    this.exit = null;
    this.lastLine = "";
    this.hasAnswered = false;
    this.isPaused = false;
    this.isCutOff = false;
    this.failingSince = null;
    const read = lineReader((line) => {
      if (line === "") return;
      this.lastLine = line;
      this.onLogLine(line);
    }, MAX_LINE);
    for await (const chunk of process.stderr) read(chunk);
    read(Buffer.from("\n")); // the last line may have no end
    await process.exited;
    this.exit = { code: process.exitCode, signal: process.signalCode };
    this.#markFailing();
  }

  #sendCommand(command: string): void {
    this.#process.stdin.write(`${command}\n`);
    void this.#process.stdin.flush();
  }

  #markFailing(): void {
    this.failingSince ??= this.clock.now();
  }

  #recover(): void {
    if (!this.isPaused && !this.isCutOff) this.failingSince = null;
  }
}
