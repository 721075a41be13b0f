import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { command } from "../command.ts";
import type { CliContext } from "../context.ts";
import { nodeEnvironment } from "../dev/plan.ts";
import type { PodSettings } from "./pod.ts";
import type { DrillResult } from "./run-drill.ts";
import { interruptedError } from "../exit.ts";
import { JSON_FLAG, typedFlags, values } from "../flags.ts";
import { printJson, table } from "../output.ts";

export default command({
  flags: {
    ...typedFlags("Load", {
      documents: {
        ...values.integer(1, 10_000),
        fallback: "1000",
        help: "number of documents to edit",
      },
      watchers: {
        ...values.integer(1, 100),
        fallback: "3",
        help: "number of users who watch each document, each on an event stream",
      },
      quiet: {
        ...values.duration(0),
        fallback: "60s",
        help: "how long nothing happens before the first pod joins; the whole drill takes about 90s longer",
      },
      withoutOwners: {
        ...values.SWITCH,
        help: "for comparison, run without owners: a gateway chooses the pod, and streams stay where they are",
      },
      pod: { ...values.anyText("SETTINGS"), hidden: true, help: "run as one of the pods" },
    }),
    ...JSON_FLAG,
  },
  async run(context, config) {
    if (config.pod !== "") return runAsPod(context, JSON.parse(config.pod) as PodSettings);
    const folder = await mkdtemp(join(tmpdir(), "hedgerow-drill-"));
    const { Pods } = await import("./pods.ts");
    const { runDrill } = await import("./run-drill.ts");
    const { runtime, program } = context;
    const settings = {
      store: `sqlite:${join(folder, "hedgerow.db")}`,
      owners: !config.withoutOwners,
    };
    const pods = new Pods(runtime, program, nodeEnvironment(context.environment), settings);
    try {
      const result = await runDrill(context, pods, config);
      if (config.json) printJson(context.stdout, result);
      else context.stdout.write(report(result));
    } catch (error) {
      throw context.stop.aborted ? interruptedError(error) : error;
    } finally {
      pods.killAll();
      await rm(folder, { recursive: true, force: true });
    }
  },
});

async function runAsPod(context: CliContext, settings: PodSettings): Promise<void> {
  const { runPod } = await import("./pod.ts");
  const drillEnded = new AbortController();
  // The drill keeps this pipe open and never writes to it, so it closes when the drill ends.
  void new Response(context.stdin()).bytes().finally(() => drillEnded.abort());
  const stop = AbortSignal.any([context.stop, drillEnded.signal]);
  await runPod(settings, context.runtime.clock, stop, (message) => {
    context.stdout.write(`${JSON.stringify(message)}\n`);
  });
}

function report({ steps, twoOwners, unseen }: DrillResult): string {
  const heading = [
    "STEP",
    "EDITS",
    "FAILED",
    "CUT OFF",
    "LOST",
    "SLOWEST",
    "MISSED",
    "TWICE",
    "CLOSED",
    "REFUSED",
  ];
  const rows = steps.map((step) => [
    step.step,
    ...[step.done, step.failed, step.unknown, step.lost].map(String),
    `${Math.round(step.slowestMs)} ms`,
    ...[step.missing, step.repeated, step.needless, step.refused].map(String),
  ]);
  return `${table([heading, ...rows])}
Moments with two owners of a shard: ${twoOwners}
Edits that watchers never saw: ${unseen}

EDITS: successful ones. FAILED: edits that got an error. CUT OFF: in progress at a pod that was killed or stood still.
LOST: overwritten by another edit. SLOWEST: longest wait for an edit's response. MISSED, TWICE: edits that watchers did
not get, or got again. CLOSED: streams that ended though their document stayed where it was. REFUSED: streams that a
browser would not open again.
`;
}
