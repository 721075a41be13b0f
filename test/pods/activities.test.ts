import { expect } from "bun:test";
import { DEFAULT_ACTIVITY_GRACE_MS } from "../../src/portable/actors/activity-limits.ts";
import { type Namespace, poll } from "./cluster/namespace.ts";
import { bundle, copy, goProgram, HEDGEROW_IMAGE, imageOf, program, PYTHON } from "./images.ts";
import { applyManifest, deployAttached } from "./manual-steps.ts";
import { describeInPods } from "./scenario.ts";
import { COMMANDS, deploymentOf, WORKERS } from "./workers/services.ts";

const SOURCES = "test/pods/activities";
/** The manifests' `preStop`. A pod gets SIGTERM no earlier than this after its deletion. */
const PRE_STOP_MS = 5_000;
/** Time from that signal to the end of an activity. The rest of the grace is for its last calls. */
const WORK_MS = DEFAULT_ACTIVITY_GRACE_MS - 3_000;
const SHORT_GRACE_MS = 1_000;

const GO_WORKER = goProgram("worker", `${SOURCES}/worker.go`);
const IMAGE = imageOf("activities", [
  PYTHON,
  copy(`${SOURCES}/worker.py`, "/worker.py"),
  GO_WORKER,
  program("node"),
  bundle(`${SOURCES}/worker.ts`, "/worker.mjs"),
]);
const ATTACHED_IMAGE = imageOf("attached-activities", [GO_WORKER], ["worker", "attached/"]);

/** The pod of each attempt, and of each result that `done` has stored. */
interface Work {
  readonly attempts: readonly string[];
  readonly results: readonly string[];
}

function call(
  namespace: Namespace,
  name: string,
  method: string,
  ...args: number[]
): Promise<string> {
  return namespace.hedgerow("send", "--key", `${name}/1`, JSON.stringify({ method, args }));
}

function workWith(namespace: Namespace, name: string, field: keyof Work): Promise<Work> {
  return poll(`${name} has ${field}`, async () => {
    const [{ value }] = JSON.parse(await namespace.hedgerow("get", `${name}/1`, "--json"));
    const work: Work = JSON.parse(value);
    return work[field].length > 0 ? work : null;
  });
}

/** Starts the activity of a prefix, and returns the pod that runs it. */
async function startWork(namespace: Namespace, name: string): Promise<string> {
  await call(namespace, name, "start");
  return (await workWith(namespace, name, "attempts")).attempts[0] ?? "";
}

/** Lets the activity end late in the grace of its pod, which must be deleted already. */
async function endWork(namespace: Namespace, name: string, pod: string): Promise<Work> {
  const endsAt = (await namespace.deletionTimeOf(pod)) + PRE_STOP_MS + WORK_MS;
  await call(namespace, name, "end", endsAt);
  await Bun.sleep(endsAt - Date.now());
  return workWith(namespace, name, "results");
}

describeInPods("activities", (scenario) => {
  scenario(
    "a rollout of the workers repeats no activity that ends within the grace, and repeats each after a grace that is too short",
    async (namespace) => {
      const workers = Object.entries(COMMANDS).flatMap(([language, command]) => [
        { name: language, command: [...command, `${language}/`], isHasty: false },
        {
          name: `hasty-${language}`,
          command: [...command, `hasty-${language}/`, `${SHORT_GRACE_MS}`],
          isHasty: true,
        },
      ]);
      const prefixes = workers.map(({ name }) => `--state-prefix ${name}/`).join(" ");
      await applyManifest(namespace, `--workers ${prefixes} --image ${HEDGEROW_IMAGE.name}`);
      await namespace.cluster.load(IMAGE);
      await namespace.untilRolledOut();
      for (const { name, command } of workers)
        await namespace.apply(await deploymentOf("service", name, IMAGE, command));
      await namespace.untilRolledOut(WORKERS);
      const oldPods = await Promise.all(workers.map(({ name }) => startWork(namespace, name)));

      await namespace.kubectl("rollout", "restart", "deployment", "-l", WORKERS);
      const ends = workers.map(async ({ name }) => {
        const old = await poll(`the rollout deletes the pod of ${name}`, async () =>
          (await namespace.pods(`${WORKERS}=${name}`)).find((pod) => pod.isTerminating),
        );
        return endWork(namespace, name, old.name);
      });
      const works = await Promise.all(ends);
      await namespace.untilRolledOut(WORKERS);

      const expected = workers.map(async ({ name, isHasty }, index) => {
        const [old, next] = [oldPods[index], (await namespace.pods(`${WORKERS}=${name}`))[0]?.name];
        // The negative control: the same rollout repeats the activities of the hasty workers.
        return isHasty
          ? { attempts: [old, next], results: [next] }
          : { attempts: [old], results: [old] };
      });
      expect(works).toMatchObject(await Promise.all(expected));
      expect(namespace.restartedContainers()).toEqual([]);
    },
  );

  scenario("a sidecar's node outlasts the grace of its process", async (namespace) => {
    await deployAttached(namespace, ATTACHED_IMAGE, "--state-prefix attached/");
    const name = await startWork(namespace, "attached");
    await namespace.kubectl("delete", "pod", name, "--wait=false");
    const work = await endWork(namespace, "attached", name);
    expect(work).toMatchObject({ attempts: [name], results: [name] });
  });
});
