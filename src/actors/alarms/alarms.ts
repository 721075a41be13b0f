import type {
  DescMessage,
  DescMethodUnary,
  MessageInitShape,
  MessageShape,
} from "@bufbuild/protobuf";
import { errorFields, usageError } from "../../errors.ts";
import { AlarmService, NoticeOutcome } from "../../gen/hedgerow/v1/alarms_pb.ts";
import type { Log } from "../../keys/log.ts";
import { PAGE_SIZE } from "../../keys/read/page.ts";
import { ALARM_ROOTS } from "../../keys/read/prefix-rules.ts";
import { askLeader, type LeaderAccess, notLeaderError } from "../../leader/call-leader.ts";
import { type Family, metrics } from "../../observe/families.ts";
import type { Owners } from "../../owners/owners.ts";
import { type PeerRoute, serve } from "../../rpc/port.ts";
import { onAbort } from "../../runtime/abort.ts";
import { Operation } from "../../runtime/operation.ts";
import type { CallOptions, Timer } from "../../runtime/runtime.ts";
import { DEFAULT_TIMEOUT_MS } from "../../store/calls.ts";
import type { LogStore } from "../../store/ports.ts";
import type { RestoreHold } from "../../store/restore-hold.ts";
import type { ActorAdmin } from "../admin/actor-admin.ts";
import type { KeySteps } from "../steps/key-steps.ts";
import { AlarmAdmin } from "./alarm-admin.ts";
import type { AlarmRow } from "./alarm-rows.ts";
import { type AlarmNotices, AlarmServer } from "./alarm-server.ts";
import { type LeaderAlarmCounts, LeaderAlarms } from "./leader-alarms.ts";

const { ringAlarms, ringNamedAlarms, countAlarms, findRunningAlarms } = AlarmService.method;

/**
 * Milliseconds for which a former leader keeps watching the stored alarms while no other node leads. It often leads
 * again at once, and then need not read all alarms again. For example, a node that was started with `--attach`
 * resigns and leads again whenever the user's service beside it restarts.
 */
const AFTER_TERM_MS = 10_000;
/**
 * Timeout for asking the leader which alarms are running. Without a response, an operator's list of alarms shows all
 * overdue ones as late, even those whose handlers run.
 */
const FIND_RUNNING_MS = 1_000;
/**
 * Maximum keys in `FindRunningAlarms`: one page of the store for alarms without a name, and one for
 * named alarms.
 */
const MAX_ASKED_KEYS = ALARM_ROOTS.length * PAGE_SIZE.count;

/** Other work of the leader that lasts as long as that for alarms, and depends on their rows. */
export interface AlarmObserver {
  /** Called with the prefixes whose alarms this node follows from now on, also if they are unchanged. */
  onFollow(prefixes: readonly string[]): void;
  onAlarmRows(rows: readonly AlarmRow[]): void;
}

export interface AlarmsOptions extends LeaderAccess {
  readonly observer: AlarmObserver;
  readonly store: LogStore;
  readonly restoreHold: RestoreHold;
  readonly log: Pick<Log, "commits" | "reader" | "writer" | "statePrefixes">;
  /** `owners` and `steps` are null if this node runs without shards, and so owns no keys. */
  readonly owners: Pick<Owners, "ownerOf"> | null;
  readonly steps: Pick<
    KeySteps,
    "ring" | "isBlocked" | "explainWait" | "hasNamedAlarms" | "processCount" | "alarmCapacityOf"
  > | null;
  readonly actors: Pick<ActorAdmin, "retryAlarms">;
}

/**
 * Makes the alarms of keys fire. While this node leads, `LeaderAlarms` watches the stored alarms, and notifies a
 * key's owner when the key's alarm is due. On the owner the `AlarmServer` passes that to `KeySteps`, which runs the
 * user's handler. `AlarmAdmin` has the operator's calls.
 */
export class Alarms {
  readonly admin: AlarmAdmin;
  /** Handlers for requests from other nodes. */
  readonly routes: readonly PeerRoute[];
  readonly #leader: LeaderAlarms;
  /** The role is "after-term" while this node has stopped leading, but still watches the alarms for `AFTER_TERM_MS`. */
  #role: "follower" | "leader" | "after-term" = "follower";
  #afterTerm: Timer | null = null;

  constructor(private readonly options: AlarmsOptions) {
    const { runtime, logger, steps, log, directory, self, shutdown } = options;
    const declaresNames = (prefix: string) => steps?.hasNamedAlarms(prefix) === true;
    this.#leader = new LeaderAlarms({
      ...options,
      declaresNames,
      onRows: (rows) => options.observer.onAlarmRows(rows),
    });
    this.admin = new AlarmAdmin({
      ...options,
      findRunning: (keys) => this.#findRunning(keys),
    });
    const { clock } = runtime;
    const refusalOf = (prefix: string) =>
      steps?.hasNamedAlarms(prefix) ? null : `the service of ${self} declares no named alarms`;
    // Alarms with and without a name each get a server. A server remembers that a key prefix has no alarm handler,
    // which may hold for only one kind.
    const plain = steps && new AlarmServer({ clock, logger, steps });
    const named = steps && new AlarmServer({ clock, logger, steps, refusalOf });
    const ring = async (server: AlarmServer | null, request: AlarmNotices) => ({
      results:
        (await server?.serveRingAlarms(request)) ??
        request.notices.map(() => ({ outcome: NoticeOutcome.MOVED })),
    });
    this.routes = [
      serve(ringAlarms, (request) => ring(plain, request)),
      serve(ringNamedAlarms, (request) => ring(named, request)),
      serve(countAlarms, async () => ({ counts: this.#asLeader().count() })),
      serve(findRunningAlarms, async ({ keys }) => {
        checkKeyCount("findRunningAlarms", keys);
        const leader = this.#asLeader();
        return { keys: keys.filter((key) => leader.isRunning(key)) };
      }),
    ];
    log.statePrefixes.observe(() => this.#become(this.#role));
    directory.onChange(() => {
      const { address = self } = directory.leader ?? {};
      if (this.#role === "after-term" && address !== self) this.#become("follower");
    });
    onAbort(shutdown, () => this.#become("follower"));
  }

  onLeaderChange(leads: boolean): void {
    const { runtime, log, shutdown } = this.options;
    this.#afterTerm?.cancel();
    if (leads) this.#leader.findNamedAlarms();
    if (leads && !shutdown.aborted) this.#become("leader");
    else if (this.#role === "follower" || log.statePrefixes.all().length === 0)
      this.#become("follower");
    else {
      this.#become("after-term");
      this.#afterTerm = runtime.clock.schedule(AFTER_TERM_MS, () => this.#become("follower"));
    }
  }

  /**
   * Asks the leader how many alarms each prefix of actors' keys has. `partial` means that some may be missing. Throws
   * `no_leader` if no node leads.
   */
  async count(call: CallOptions): Promise<LeaderAlarmCounts> {
    if (this.options.log.statePrefixes.all().length === 0) return { prefixes: [], partial: false };
    const { counts } = await this.#askLeader(countAlarms, {}, call);
    return counts ?? { prefixes: [], partial: true };
  }

  metrics(): Family[] {
    return alarmMetrics(this.#leads ? this.#leader.count().prefixes : []);
  }

  get #leads(): boolean {
    return this.#role === "leader" && this.options.leadership.heldLease() !== null;
  }

  #asLeader(): LeaderAlarms {
    if (this.#leads) return this.#leader;
    throw notLeaderError("alarms: this node does not lead", this.options);
  }

  #become(role: "follower" | "leader" | "after-term"): void {
    this.#role = role;
    if (role === "follower") this.#afterTerm?.cancel();
    const prefixes = role === "follower" ? [] : this.options.log.statePrefixes.all();
    this.options.observer.onFollow(prefixes);
    this.#leader.follow(prefixes);
  }

  async #findRunning(keys: string[]): Promise<readonly string[]> {
    try {
      return (await this.#askLeader(findRunningAlarms, { keys }, { timeoutMs: FIND_RUNNING_MS }))
        .keys;
    } catch (error) {
      this.options.logger.debug("cannot ask the leader for running alarms", errorFields(error));
      return [];
    }
  }

  async #askLeader<I extends DescMessage, O extends DescMessage>(
    method: DescMethodUnary<I, O>,
    request: MessageInitShape<I>,
    call: CallOptions,
  ): Promise<MessageShape<O>> {
    const { runtime, shutdown } = this.options;
    using operation = new Operation(runtime.clock, "alarms", call, DEFAULT_TIMEOUT_MS, shutdown);
    return (await askLeader(this.options, operation, method, () => request)).reply;
  }
}

function checkKeyCount(what: string, keys: readonly string[]): void {
  if (keys.length > MAX_ASKED_KEYS)
    throw usageError(`${what}: too many keys: send at most ${MAX_ASKED_KEYS}`);
}

function alarmMetrics(prefixes: LeaderAlarmCounts["prefixes"]): Family[] {
  const samples = prefixes.flatMap(({ prefix, pending, retrying = 0, late, failed }) =>
    Object.entries({ pending, retrying, late, failed }).map(([phase, value]) => ({
      labels: { prefix, phase },
      value,
    })),
  );
  return metrics`
    gauge hedgerow_alarms ${samples}
      Alarms of each state prefix: pending, failed, and of the pending ones retrying (failed twice) or late (10 s). Leader only.`;
}
