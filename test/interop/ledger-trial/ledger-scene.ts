import { atEnd } from "../../kit/at-end.ts";
import { PostgresServer } from "../../kit/postgres/server.ts";
import { TcpProxy } from "../../kit/tcp-proxy.ts";
import type { Entry } from "../../process/processes.ts";
import type { Prng } from "../../simulation/world/prng.ts";
import type { Pod } from "../attach-trial/pod.ts";
import { startLocalPods } from "../state-trial/local-pods.ts";
import { type PodGroup, WAIT_MS } from "../state-trial/pod-group.ts";
import {
  alarmViolations,
  callViolations,
  DOOMED,
  type LedgerCall,
  type Line,
  parseLine,
} from "./checks.ts";
import { PREFIX } from "./drivers.ts";
import { LedgerCalls } from "./ledger-calls.ts";

const FLAGS = ["--shards", "31", "--state-prefix", PREFIX, "--lease", "3s"];

/** Pods with the drivers of DRIVER.md, on a PostgreSQL server of their own. They end with the test. */
export class LedgerScene {
  private constructor(
    readonly group: PodGroup,
    readonly calls: LedgerCalls,
    readonly postgres: PostgresServer,
    /** Between all nodes and the database. */
    readonly relay: TcpProxy,
  ) {}

  /** Starts a pod for each driver's command. */
  static async start(
    commands: readonly (readonly string[])[],
    prng: Prng,
    { hasIds = true } = {},
  ): Promise<LedgerScene> {
    const postgres = await PostgresServer.start();
    atEnd(() => postgres[Symbol.asyncDispose]());
    const relay = await TcpProxy.before(postgres.host);
    atEnd(() => relay[Symbol.asyncDispose]());
    const group = await startLocalPods(relay.host, FLAGS, commands);
    return new LedgerScene(group, new LedgerCalls(group, prng, hasIds), postgres, relay);
  }

  /** Waits until the pod's process stores a new step. Returns its ledger. */
  untilServes(pod: Pod): Promise<string> {
    const { group, calls } = this;
    return group.until(`${pod.name} runs steps`, async () => {
      const ledger = `probe-${calls.calls.length}`;
      const { owner } = await group.call<{ owner?: string }>("Owner", { key: PREFIX + ledger });
      return owner === pod.node.address && (await this.podOf(ledger)) === pod ? ledger : null;
    });
  }

  /** The pod that runs a new call of the ledger. */
  async podOf(ledger: string): Promise<Pod | undefined> {
    const call = this.calls.add(ledger);
    await this.calls.untilResult(call);
    return this.group.serviceOf(call.results[0]?.stepId ?? "")?.pod;
  }

  async isStored({ key, label }: LedgerCall): Promise<boolean> {
    const { entries = [] } = await this.group.call<{ entries?: Entry[] }>("Get", { key });
    return entries.some(({ value }) => value?.includes(label));
  }

  finish(): ReturnType<typeof finishLedgers> {
    return finishLedgers(this.group, this.calls);
  }
}

/**
 * Waits for all healthy alarms, and returns the history with the broken promises. End all calls first.
 * The checks skip the lines for which `isForeign` holds.
 */
export async function finishLedgers(
  group: PodGroup,
  calls: LedgerCalls,
  isForeign: (line: Line) => boolean = () => false,
) {
  const deadline = performance.now() + WAIT_MS;
  const readAlarms = async () => {
    const alarms = (await group.readAlarms(PREFIX)).map(({ name = "", phase, ...others }) => {
      return { ...others, name, isFailed: phase === "ALARM_PHASE_FAILED" };
    });
    const haveFired = alarms.every(({ name, isFailed }) => name === DOOMED || isFailed);
    return haveFired || performance.now() > deadline ? alarms : null;
  };
  const alarms = await group.until("the alarms have fired", readAlarms, 2 * WAIT_MS);
  const states = await group.readStates<{ lines: string[] }>(PREFIX);
  const ledgers = new Map(
    [...states].map(([key, { lines }]) => [
      key,
      lines.map(parseLine).filter((line) => !isForeign(line)),
    ]),
  );
  const history = { calls: calls.calls, ledgers, alarms };
  const violations = [...calls.defects, ...callViolations(history), ...alarmViolations(history)];
  return { ...history, violations };
}
