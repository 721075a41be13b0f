import type { RunInfo } from "../../api/schedules.ts";
import type { AttachServer } from "../../attach/attach-server.ts";
import { HedgerowError, usageError } from "../../errors.ts";
import { checkKey } from "../../limits.ts";
import type { ClientParts } from "../../node/client-parts.ts";
import { isAlarmName } from "../../portable/actors/alarm-policies.ts";
import { sleep } from "../../runtime/operation.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { RingResult } from "../../actors/steps/key-steps.ts";

/** Milliseconds between two checks of a condition. A test waits for the call, and each check is cheap. */
const POLL_MS = 20;
/** Milliseconds after which a wait fails, since pytest ends no test by itself. It outlasts a lease and a busy machine. */
const WAIT_MS = 60_000;
/**
 * Checks for a schedule that a service may be about to declare. They take 3 s, so the error for a wrong name comes
 * before Vitest's timeout of 5 s. They are counted, so a stall of the node uses up none.
 */
const DECLARATION_CHECKS = 150;

export type TestNodeParts = Pick<
  ClientParts,
  "alarms" | "attachServer" | "keySteps" | "owners" | "schedules" | "statePrefixes" | "workers"
>;

/**
 * What a user's test can make `hedgerow test-node` do. Each call ends when its `signal` aborts.
 *
 * A revocation takes the path of any other end of a grant: the node withdraws the grant, waits for the confirmation
 * or the granted time, and only then takes a new token. So it never makes two holders.
 */
export class TestNodeCalls {
  constructor(
    private readonly parts: TestNodeParts,
    private readonly clock: Clock,
  ) {}

  /** Resolves when the leading process has lost its term, and the store has a new token. */
  async revokeLeadership(signal: AbortSignal): Promise<void> {
    if (this.parts.workers) throw workerRoleError("a worker never leads");
    const { grants } = this.#attachServer;
    const { leadership } = grants;
    if (leadership === null || !this.#isOffered("leadership")) {
      const fix = "attach a service with a task or handler for the leader, and wait until it leads";
      throw new HedgerowError("not_found", `no attached process leads: ${fix}`);
    }
    const { token } = await this.#until("no attached process has begun to lead", signal, () =>
      grants.leaderGrant(),
    );
    await leadership.handOver(() => {}); // the same process stays the active one
    await this.#until("the leadership has got no new token", signal, () => {
      const { term } = leadership;
      return term !== null && String(term.token) !== token;
    });
  }

  /** Resolves when the owning process has lost the key's shard, and the store has a new token for it. */
  async revokeKey(key: string, signal: AbortSignal): Promise<void> {
    if (this.parts.workers) throw workerRoleError("a worker owns no key");
    const { grants } = this.#attachServer;
    const { keyShards, shardHolder } = this.parts.owners;
    if (!this.#isOffered("keys")) {
      const fix =
        "attach a service with a task, handler or observer for keys, and wait until it does";
      throw new HedgerowError(
        "not_found",
        `no attached process owns ${JSON.stringify(key)}: ${fix}`,
      );
    }
    const shard = keyShards.shardOf(key);
    const grant = await this.#until("no attached process has got the key", signal, () =>
      grants.shardGrant(shard),
    );
    const token = Number(grant.token);
    shardHolder.replaceTokens([{ shard, token }]);
    await this.#until("the key has got no new token", signal, () => {
      const claim = shardHolder.claim(shard);
      // The node takes no token if its last process has left meanwhile.
      return claim === null ? !shardHolder.isOwn(shard) : claim.token !== token;
    });
  }

  /** Fires the key's alarm with this name, or else its earliest, whatever its time. Resolves when the step is stored. */
  async ringAlarm(key: string, signal: AbortSignal, name?: string): Promise<void> {
    checkKey(key);
    if (name !== undefined && !isAlarmName(name))
      throw usageError("the alarm's name is invalid: give one that the actor declares");
    const result = await this.#until("no attached process has got the key", signal, () =>
      this.#ringOnce(key, name),
    );
    if (result.kind === "ran") return;
    if (result.kind === "busy") {
      const problem = `the alarm of ${JSON.stringify(key)} has found no free slot or thread`;
      throw new HedgerowError("overloaded", `${problem}: end the other handlers`);
    }
    if (result.kind === "failed") throw new HedgerowError("handler_failed", result.error);
    const query = { prefix: key, after: "", phases: [], limit: 1 };
    const listed = (await this.parts.alarms?.admin.list(query, { signal }))?.alarms ?? [];
    const alarm = listed.find((each) => each.key === key && (!name || each.name === name));
    const [quoted, named] = [JSON.stringify(key), name ? ` ${JSON.stringify(name)}` : ""];
    if (alarm?.phase === "failed") {
      const problem = `the alarm${named} of ${quoted} has failed (${alarm.error})`;
      throw new HedgerowError("not_found", `${problem}: set a new one in a step`);
    }
    if (alarm !== undefined && result.kind === "no_handler")
      throw new HedgerowError("no_handler", result.error);
    const fix = "use a key under a state prefix, and send it a message whose step sets one";
    throw new HedgerowError("not_found", `the key ${quoted} has no alarm${named}: ${fix}`);
  }

  /** Returns null while a process is about to get the key. */
  async #ringOnce(key: string, name: string | undefined): Promise<RingResult | null> {
    const { keySteps } = this.parts;
    if (keySteps === null) return { kind: "no_alarm" };
    const process = this.#processFor(key);
    if (process === "none") {
      const fix = "attach a service that has an alarm handler for its prefix";
      return {
        kind: "no_handler",
        error: `no attached process ${this.parts.workers ? "serves" : "owns"} ${JSON.stringify(key)}: ${fix}`,
      };
    }
    if (process === "starting") return null;
    const ring = name ? keySteps.ringNamed(key, name) : keySteps.ring(key, 0, { force: true });
    return await ring.catch((error: unknown) => {
      if (HedgerowError.is(error, "moved")) return null;
      throw error;
    });
  }

  /** Whether a process takes the key's steps. One that is "starting" has attached, and takes none yet. */
  #processFor(key: string): "none" | "starting" | "ready" {
    const { attachServer, workers, statePrefixes } = this.parts;
    if (workers) {
      const prefix = statePrefixes?.prefixOf(key) ?? null;
      if (prefix === null) return "none";
      // The directory lists a worker for a moment after its end.
      const isRemote = workers.directory
        .groupsOf(prefix)
        .some(({ home }) => workers.directory.reached(home));
      if (!isRemote && workers.processesWith(prefix).length === 0) return "none";
      return workers.directory.groupsOf(prefix).length > 0 ? "ready" : "starting";
    }
    const process = attachServer?.grants.activeOwner ?? null;
    if (process === null) return "none";
    return process.outbox.hasStream ? "ready" : "starting";
  }

  /** Runs a schedule's job once. Resolves to the run when it has an outcome. */
  async runSchedule(name: string, signal: AbortSignal): Promise<RunInfo> {
    const { admin } = this.parts.schedules;
    const { time } = await this.#beginRun(name, signal);
    const isThisRun = (run: RunInfo) => run.manual && run.time.getTime() === time.getTime();
    return await this.#until(
      `the job of ${JSON.stringify(name)} has not ended`,
      signal,
      async () => {
        const runs = await admin.runs(name, { signal });
        return runs.find((run) => isThisRun(run) && run.outcome !== null) ?? null;
      },
    );
  }

  /** A client declares its schedule in the background, so a test cannot await that. */
  async #beginRun(name: string, signal: AbortSignal): Promise<RunInfo> {
    for (let checks = 1; ; checks++) {
      try {
        return await this.parts.schedules.admin.runNow(name, { signal });
      } catch (error) {
        if (!HedgerowError.is(error, "not_found") || checks === DECLARATION_CHECKS) throw error;
      }
      await sleep(this.clock, POLL_MS, signal);
    }
  }

  get #attachServer(): AttachServer {
    const { attachServer } = this.parts;
    if (attachServer !== null && !attachServer.isUnused) return attachServer;
    const message =
      attachServer === null
        ? "no service can attach to this test node: start it with the option attach"
        : "no service is attached to this test node: attach one, and wait until it has the role";
    throw new HedgerowError("not_supported", message);
  }

  /** Whether a process has this role, or gets it next. */
  #isOffered(role: "leadership" | "keys"): boolean {
    return this.#attachServer.processes().some(({ active }) => active?.includes(role));
  }

  /** Returns the first result of `check` that is neither null nor false. Throws `timeout` with the `problem`. */
  async #until<T>(
    problem: string,
    signal: AbortSignal,
    check: () => T | null | false | Promise<T | null | false>,
  ): Promise<T> {
    const deadline = this.clock.now() + WAIT_MS;
    for (;;) {
      const result = await check();
      if (result !== null && result !== false) return result;
      if (this.clock.now() >= deadline) {
        const fix = "check that the service still runs, and that the test does not block it";
        throw new HedgerowError("timeout", `${problem} within ${WAIT_MS / 1e3} s: ${fix}`);
      }
      await sleep(this.clock, POLL_MS, signal);
    }
  }
}

function workerRoleError(problem: string): HedgerowError {
  const fix = "test the loss of a role on a test node without the option workers";
  return new HedgerowError("not_supported", `${problem}: ${fix}`);
}
