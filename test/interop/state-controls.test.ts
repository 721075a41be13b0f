// Controls of state-trial.test.ts. Each race has an exact order. The real nodes must pass it, and nodes with its defect fail.
import { SQL } from "bun";
import { expect, test } from "bun:test";
import { join } from "node:path";
import { atEnd, temporaryFolder } from "../kit/at-end.ts";
import { PostgresServer } from "../kit/postgres/server.ts";
import { TcpProxy } from "../kit/tcp-proxy.ts";
import { BINARY, freePlaces, Node } from "../process/processes.ts";
import { POSTGRES, postgresSettings } from "../process/stores.ts";
import type { Service } from "./attach-trial/pod.ts";
import { expectSymptom } from "./client-trial/expect-symptom.ts";
import type { StepDefect } from "./state-trial/control-node.ts";
import { NODE_STATE_DRIVER } from "./state-trial/drivers.ts";
import { STATE_FLAGS, StateTrial } from "./state-trial/state-trial.ts";

const TIMEOUT_MS = 600_000;
const CONTROL_NODE = join(import.meta.dir, "state-trial/control-node.ts");
/** The first race must end this lease within the 10 s for which a commit is repeated. */
const FLAGS = [...STATE_FLAGS, "--lease", "3s"];
/** Milliseconds for which a commit is held back: many times as long as a reply needs. */
const HOLD_MS = 1_000;

/** Two pods, and a key with a state that the second one owns. */
interface Scene {
  readonly trial: StateTrial;
  readonly postgres: PostgresServer;
  readonly owner: Service;
  readonly other: Service;
  /** Between the owner's node and the database. */
  readonly relay: TcpProxy;
  readonly key: string;
}

interface Race {
  readonly name: string;
  readonly defect: StepDefect;
  readonly symptom: RegExp;
  readonly run: (scene: Scene) => Promise<void>;
}

const RACES: readonly Race[] = [
  {
    name: "a commit waits for the table until the key's next owner has replied",
    defect: "no fence",
    symptom: /^41 overlap/m,
    async run({ trial, postgres, owner, other, relay, key }) {
      // Reads and leases go on. The owner repeats its commit through the leader.
      const session = new SQL(postgres.url, { max: 1, tls: false });
      await session.unsafe("BEGIN; LOCK TABLE logtable IN EXCLUSIVE MODE");
      const steps = trial.runs.length;
      void trial.calls.send(owner, key, { verb: "write" });
      await trial.until("the step begins", () => trial.runs.length > steps);
      await relay.refuse();
      // An earlier message would wait behind the commit.
      await trial.until("the other node owns the key", async () => {
        const answer = await other.pod.node.call<{ token?: string }>("Owner", { key });
        return answer.ok && answer.value.token;
      });
      await trial.untilReplied(other, key, { verb: "read" });
      await session.close();
      await relay.accept();
    },
  },
  {
    name: "a direct put comes between two steps",
    defect: "no versions",
    symptom: /^42 lost/m,
    async run({ trial, owner, other, key }) {
      await trial.until("the put", () => trial.calls.writeDirectly(other.pod.node, "Put", key));
      await trial.untilReplied(owner, key, { verb: "write" });
    },
  },
  {
    name: "the database is paused during a step",
    defect: "a reply before the commit",
    symptom: /^42 reply before the commit/m,
    async run({ trial, postgres, owner, key }) {
      postgres.pause();
      const sent = trial.calls.send(owner, key, { verb: "write" });
      await Bun.sleep(HOLD_MS);
      postgres.resume();
      await sent;
    },
  },
];

/** Starts two pods. Returns a function that runs a race on a new key, and returns the violations so far. */
async function startPods(defect: StepDefect | null) {
  const folder = await temporaryFolder();
  const postgres = await PostgresServer.start();
  atEnd(() => postgres[Symbol.asyncDispose]());
  const relay = await TcpProxy.before(postgres.host);
  atEnd(() => relay[Symbol.asyncDispose]());
  const trial = new StateTrial(NODE_STATE_DRIVER);
  atEnd(() => trial[Symbol.asyncDispose]());
  const [first, second] = freePlaces(2).map((place, i) => {
    const { env } = postgresSettings(i === 0 ? postgres.host : relay.host);
    if (defect === null) return new Node(folder, place, FLAGS, BINARY, env);
    const within = [process.execPath];
    return new Node(folder, { ...place, within }, FLAGS, CONTROL_NODE, {
      ...env,
      TEST_DEFECT: defect,
    });
  }) as [Node, Node];
  const other = await trial.addService(trial.addNode(first));
  await trial.leader();
  const owner = await trial.addService(trial.addNode(second));
  await trial.watched();
  return async ({ run }: Race): Promise<string[]> => {
    const key = await trial.until("the second pod owns a key", () => trial.newKeyAt([second]));
    await trial.untilReplied(owner, key, { verb: "write" });
    await trial.until("the key has a state", () =>
      trial.watcher.commits.some((each) => each.key === key),
    );
    await run({ trial, postgres, owner, other, relay, key });
    return (await trial.finish()).violations;
  };
}

POSTGRES.describe("steps and alarms", () => {
  for (const race of RACES) {
    test(
      `${race.name}: no violation`,
      async () => {
        const runRace = await startPods(null);
        expect(await runRace(race)).toEqual([]);
      },
      TIMEOUT_MS,
    );

    test(
      `control: ${race.name}, and nodes have ${race.defect}: the checks find it`,
      async () => {
        const runRace = await startPods(race.defect);
        await expectSymptom(race.symptom, () => runRace(race));
      },
      TIMEOUT_MS,
    );
  }
});
