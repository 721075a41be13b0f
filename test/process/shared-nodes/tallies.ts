// The load of tally-service.mjs: its calls, its alarms and its queued calls, and the check that none was lost.
import { expect } from "bun:test";
import { join } from "node:path";
import type { Process } from "../../kit/cli/process-kit.ts";
import { startProcess } from "../../kit/cli/serve-kit.ts";
import { findPostgres } from "../../kit/postgres/server.ts";
import { until } from "../../kit/wait.ts";

export const TALLY_SERVICE = join(import.meta.dir, "tally-service.mjs");
export const TALLY_COUNT = 12;
export const STEP_KINDS = ["call", "alarm", "queued"] as const;

export interface TallyCall {
  readonly id: string;
  readonly label: string;
  /** Both times are milliseconds since the epoch. */
  readonly sentAt: number;
  readonly endedAt: number;
  readonly error: string | null;
}

export interface TallyState {
  readonly id: string;
  /** The stored steps, each with its time in milliseconds since the epoch. */
  readonly lines: readonly [kind: (typeof STEP_KINDS)[number], label: string, time: number][];
}

/** Queues a call to each actor every second, and lists it in a table in the same transaction. */
const QUEUE_CALLS = `
  CREATE TABLE queued (number serial, id int);
  WITH added AS (INSERT INTO queued (id) SELECT generate_series(0, ${TALLY_COUNT - 1}) RETURNING *)
  SELECT count(hedgerow.queue_tallies('tallies/' || id, format('{"method":"queued","args":["%s"]}', number)))
  FROM added \\watch 1
`;

function printed<Line>({ stdout }: Process): Line[] {
  const whole = stdout.split("\n").slice(0, -1);
  return whole.map((line) => JSON.parse(line));
}

export class Tallies {
  readonly #services: Process[] = [];
  #queuer: Process | null = null;

  /** `database` is a URL for psql. `within` has the words before each program, such as `ip netns exec NAME`. */
  constructor(
    private readonly database: string,
    private readonly within: readonly string[] = [],
  ) {}

  /** The calls of all services that have ended. */
  get calls(): TallyCall[] {
    return this.#services.flatMap((service) => printed<TallyCall>(service));
  }

  get failures(): string[] {
    return this.calls.flatMap(({ error }) => error ?? []);
  }

  /** Starts a process of the service, and waits until its calls to all actors have ended once. */
  async startService(url: string, program = TALLY_SERVICE): Promise<Process> {
    const service = this.#start("node", program, `service${this.#services.length}`, url);
    this.#services.push(service);
    await until("the service has called each actor", () => {
      if (service.child.exitCode !== null) throw new Error(service.stderr);
      return new Set(printed<TallyCall>(service).map(({ id }) => id)).size === TALLY_COUNT;
    });
    return service;
  }

  async stopService(service: Process): Promise<void> {
    service.child.kill("SIGTERM");
    expect(await service.ended(), service.stderr).toBe(0);
  }

  /** The nodes need `--inbox tallies/`. */
  async startQueuing(): Promise<void> {
    this.#queuer = this.#psql();
    this.#queuer.child.stdin.write(QUEUE_CALLS);
    await this.#queuer.child.stdin.end();
  }

  /** Stops queuing calls, and waits until all have run. */
  async finishQueuing(): Promise<void> {
    expect(this.#queuer?.child.exitCode, this.#queuer?.stderr).toBeNull();
    this.#queuer?.child.kill("SIGINT");
    await this.#queuer?.ended();
    let rows = "";
    const isEmpty = async () => {
      await Bun.sleep(500); // each read starts a process
      rows = await this.#query("SELECT * FROM hedgerow.logtable_inbox ORDER BY seq LIMIT 20");
      return rows === "";
    };
    await until("all queued calls have run", isEmpty).catch((cause: unknown) => {
      throw new Error(`these queued calls are left:\n${rows}`, { cause });
    });
  }

  async readStates(url: string): Promise<TallyState[]> {
    const reader = this.#start("node", TALLY_SERVICE, "reader", url);
    expect(await reader.ended(), reader.stderr).toBe(0);
    return printed(reader);
  }

  /** Waits until each actor has stored a step of each kind from after this time. Returns the states. */
  untilAllWork(url: string, since: number, kinds: readonly string[] = STEP_KINDS) {
    const works = ({ lines }: TallyState) =>
      kinds.every((wanted) => lines.some(([kind, , time]) => kind === wanted && time > since));
    return until(`each actor runs steps of each kind: ${kinds}`, async () => {
      await Bun.sleep(1_000); // each read starts a process
      const states = await this.readStates(url);
      return states.every(works) ? states : null;
    });
  }

  /** Returns what was lost, doubled or reordered. Call it after `finishQueuing`, or without queued calls. */
  async findLosses(url: string): Promise<string[]> {
    const { calls } = this;
    const rows = this.#queuer && (await this.#query("SELECT id, number FROM queued ORDER BY 2"));
    const queued = (rows?.split("\n") ?? []).map((row) => row.split("|") as [string, string]);
    return tallyLosses(await this.readStates(url), calls, queued);
  }

  async #query(sql: string): Promise<string> {
    const psql = this.#psql("-c", sql);
    expect(await psql.ended(), psql.stderr).toBe(0);
    return psql.stdout.trim();
  }

  #psql(...words: string[]): Process {
    const flags = ["-XAt", "-v", "ON_ERROR_STOP=1"];
    return this.#start(`${findPostgres()}/psql`, ...flags, ...words, this.database);
  }

  #start(...words: string[]): Process {
    return startProcess([], "/", {}, [...this.within, ...words]);
  }
}

/** The time by which each actor has begun a step of this kind after `since`. */
export function resumedAt(states: readonly TallyState[], wanted: string, since: number): number {
  const firstOf = ({ lines }: TallyState) =>
    lines.find(([kind, , time]) => kind === wanted && time > since)?.[2] ?? Infinity;
  return Math.max(...states.map(firstOf));
}

/** `queued` has the committed queued calls in their order. */
export function tallyLosses(
  states: readonly TallyState[],
  calls: readonly Pick<TallyCall, "id" | "label" | "error">[],
  queued: readonly (readonly [id: string, label: string])[],
): string[] {
  return states.flatMap(({ id, lines }) => {
    const labelsOf = (wanted: string) =>
      lines.filter(([kind]) => kind === wanted).map(([, label]) => label);
    const stored = Map.groupBy(labelsOf("call"), (label) => label);
    const losses = calls.flatMap((call) => {
      const count = stored.get(call.label)?.length ?? 0;
      const isRight = call.error === null ? count === 1 : count <= 1;
      return call.id !== id || isRight ? [] : `${id}: ${call.label} is stored ${count} times`;
    });
    const wanted = queued.filter(([key]) => key === id).map(([, label]) => label);
    if (!Bun.deepEquals(labelsOf("queued"), wanted))
      losses.push(`${id}: ran the queued calls ${labelsOf("queued")} in place of ${wanted}`);
    return losses;
  });
}
