// States and alarms through a rolling update from 0.5.0, a rollback and a second update.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { attach } from "../../../../src/client/node.ts";
import type { Pod } from "../../../interop/attach-trial/pod.ts";
import { NODE_STATE_DRIVER } from "../../../interop/state-trial/drivers.ts";
import { STATE_FLAGS, StateTrial } from "../../../interop/state-trial/state-trial.ts";
import { stepCounts } from "../../../interop/state-trial/step-counts.ts";
import { HOT_KEYS, StepLoad } from "../../../interop/state-trial/step-load.ts";
import { atEnd, temporaryFolder } from "../../../kit/at-end.ts";
import { RELEASE_91C23CB3 } from "../../../kit/released.ts";
import { seeds } from "../../../kit/seeds.ts";
import { Prng } from "../../../simulation/world/prng.ts";
import { BINARY, type Entry, freePlaces, Node, type Place } from "../../processes.ts";
import { POSTGRES } from "../../stores.ts";
import type { Version } from "../pod.ts";
import {
  BALLAST,
  BALLAST_VALUE,
  type ExportResult,
  isWholeExport,
  startSlowExport,
} from "../slow-export.ts";

const TIMEOUT_MS = 1_500_000;
/** No lease ends during the test. */
const LEASE = ["--lease", "120s"];
const FLAGS = {
  released: ["--attach", "--shards", "31", ...LEASE],
  current: [...STATE_FLAGS, ...LEASE],
};
/** A leader trims a version 60 to 75 s after the next one, unless a member is older. */
const TRIM_MS = 80_000;
/** Longer than a rollback, so many alarms become due among older nodes. */
const MAX_DELAY_MS = 30_000;
const SILENT = { debug() {}, info() {}, warn() {}, error() {} };

/** Three pods. A current one has the driver of steps. A released one has a plain `onKey`, which fails. */
class RollingPods {
  readonly places = freePlaces(3);
  /** The messages that the released pods have got. */
  readonly plainMessages: Uint8Array[] = [];
  readonly #stops = new Map<Place, () => Promise<void>>();

  constructor(
    private readonly trial: StateTrial,
    private readonly newNode: (place: Place, version: Version) => Node,
  ) {}

  /** Stops the pod at each place in turn, and starts one of that version. */
  async replace(places: readonly Place[], version: Version): Promise<void> {
    for (const place of places) {
      await this.#stops.get(place)?.();
      const pod = this.trial.addNode(this.newNode(place, version));
      await this.trial.until(
        "the node has a leader",
        async () => (await pod.node.status())?.leader,
      );
      const service = await (version === "current"
        ? this.trial.addService(pod)
        : this.#attachPlain(pod));
      this.#stops.set(place, async () => {
        await service.stop();
        await pod.endNode("SIGTERM");
      });
    }
  }

  async #attachPlain({ node }: Pod) {
    const onKey = (data: Uint8Array) => {
      this.plainMessages.push(data);
      throw new Error("this version has no games");
    };
    const service = await attach(node.url, { onKey, logger: SILENT, timeoutMs: 60_000 });
    atEnd(() => service.close());
    return { stop: () => service.close() };
  }
}

POSTGRES.describe("states and alarms", () => {
  test(
    "through an update from 0.5.0, a rollback and a second update, no state is lost, each alarm rings, and a slow export is whole or fails",
    async () => {
      const folder = await temporaryFolder();
      const store = await POSTGRES.make();
      atEnd(() => store[Symbol.asyncDispose]());
      const released = await RELEASE_91C23CB3.extract(join(folder, "released"));
      const trial = new StateTrial(NODE_STATE_DRIVER);
      atEnd(() => trial[Symbol.asyncDispose]());
      const pods = new RollingPods(trial, (place, version) =>
        version === "current"
          ? new Node(folder, place, FLAGS.current, BINARY, store.env)
          : new Node(
              folder,
              { ...place, within: [process.execPath] },
              FLAGS.released,
              released,
              store.env,
            ),
      );
      const [first, second, third] = pods.places as unknown as [Place, Place, Place];
      const exports = new Map<string, ExportResult>();
      /** Starts both commands at the first place. The returned function lets them end, and keeps their results by a name. */
      const startExports = async () => {
        const old = await startSlowExport([process.execPath, released], first.http);
        const current = await startSlowExport([BINARY], first.http);
        return async (name: string) => {
          exports.set(`${name}, old command`, await old());
          exports.set(`${name}, new command`, await current());
        };
      };
      const untilStored = (steps: number) => {
        const stored = () =>
          trial.watcher.commits.filter(({ writer }) => writer?.includes("#")).length;
        const before = stored();
        return trial.until(`${steps} steps are stored`, () => stored() >= before + steps);
      };

      await pods.replace(pods.places, "released");
      for (const key of BALLAST) await trial.call("Put", { key, value: BALLAST_VALUE });
      await trial.watched();

      // The first node leads, so the first steps have an older leader. Then it is the only older member of a new leader.
      await pods.replace([third, second], "current");
      using load = new StepLoad(trial, new Prng(seeds(1)[0] as number), MAX_DELAY_MS);
      expect((await trial.leader()).address).toBe(first.peer);
      await untilStored(50);
      await trial.call("StepDown", { to: second.peer });
      const [endAtOlder, endAfterUpdate] = [await startExports(), await startExports()];
      await Bun.sleep(TRIM_MS);
      await endAtOlder("beside an older member");

      await pods.replace([first], "current");
      const updatedAt = Date.now();
      const [endAtUpdated, endAfterRollBack] = [await startExports(), await startExports()];
      const startedAt = Date.now();
      const isTrimmed = async (key: string) => {
        const { entries = [] } = await trial.call<{ entries?: Entry[] }>("Get", { key, limit: -2 });
        return entries.every(({ timestamp }) => Date.parse(timestamp) > startedAt);
      };
      for (const key of HOT_KEYS)
        await trial.until(
          `the exports' version of ${key} is trimmed`,
          () => isTrimmed(key),
          4 * TRIM_MS,
        );
      await endAfterUpdate("from an older node to an updated one");
      await endAtUpdated("at an updated node");

      const rollbackBeganAt = Date.now();
      await pods.replace(pods.places, "released");
      const rolledBackAt = Date.now();
      await endAfterRollBack("from an updated node to an older one");
      const endAfterSecondUpdate = await startExports();
      await Bun.sleep(MAX_DELAY_MS / 3);

      await pods.replace(pods.places, "current");
      const updatedAgainAt = Date.now();
      await untilStored(50);
      await endAfterSecondUpdate("through the second update");
      load[Symbol.dispose]();

      const { violations, ...history } = await trial.finish(
        (at) => at < updatedAt || (at > rollbackBeganAt && at < updatedAgainAt),
      );
      const counts = stepCounts(history);
      const setBefore = new Set(
        history.runs.filter(({ at }) => at < rolledBackAt).map(({ id }) => id),
      );
      const survivors = history.runs.filter(
        ({ message, at, saw }) => !message && at > rolledBackAt && setBefore.has(saw),
      );
      const outcomeOf = (result: ExportResult) => {
        if (result.exitCode === 0)
          return isWholeExport(result, history.commits) ? "whole" : "incomplete";
        return result.stdout === "" && /expired/.test(result.stderr) ? "expired" : result.stderr;
      };
      const outcomes = Object.fromEntries(
        [...exports].map(([name, result]) => [name, outcomeOf(result)]),
      );
      console.log(
        JSON.stringify(
          { ...counts, "alarms through the rollback": survivors.length, ...outcomes },
          null,
          1,
        ),
      );
      expect(violations, trial.report).toEqual([]);
      expect(counts["failed alarms"]).toBe(0);
      expect(survivors.length).toBeGreaterThan(5);
      // An older owner gets the senders' messages, but no notice of an alarm.
      expect(pods.plainMessages).not.toBeEmpty();
      expect(pods.plainMessages.filter(({ length }) => length === 0)).toEqual([]);
      expect(
        Object.values(outcomes).filter((each) => each !== "whole" && each !== "expired"),
      ).toEqual([]);
      expect(outcomes).toMatchObject({
        "beside an older member, old command": "whole",
        "beside an older member, new command": "whole",
        "at an updated node, new command": "whole",
      });

      // The control of the exports' check: a file without one of its states.
      const whole = exports.get("at an updated node, new command") as ExportResult;
      const stdout = whole.stdout.replace(/^\{"key":"games\/\d+".*\n/m, "");
      expect(isWholeExport({ ...whole, stdout }, history.commits)).toBe(false);
    },
    TIMEOUT_MS,
  );
});
