// The driver of `bench growth` for Node, as a bundle. bench/cases/growth/things.ts has its protocol.
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";
import { actor, attach, connect, Integer, method } from "hedgerow/client";
import type { DueTime, GrowthJob, ThingName } from "../cases/growth/things.ts";

const CALLERS = 64;
const ACTORS_WITH_IDS = 100;
const MONTH_MS = 30 * 86_400_000;
const CALL = { timeoutMs: 60_000 };

/** Ends an item when it is due. */
type Finish = () => Promise<unknown>;

const job: GrowthJob = JSON.parse(process.argv[2] ?? "");
let lost = 0;
const runs = new Map<string, () => void>();

/** Returns a function that waits for the job or alarm of this name. */
function awaitRun(name: string): Finish {
  const hasRun = new Promise<void>((resolve) => runs.set(name, resolve));
  return () => hasRun;
}

function noteRun(name: string, attempt: number): void {
  if (attempt > 1) lost++;
  runs.get(name)?.();
}

const Customer = actor({
  prefix: "customers/",
  initial: { calls: 0 },
  methods: {
    count: method([], (customer) => void customer.calls++),
    plan: method([Integer], (customer, step, dueMs) => {
      customer.calls++;
      step.setAlarmAt(new Date(dueMs), "charge");
      step.setAlarm(MONTH_MS, "renew");
    }),
  },
  alarms: {
    charge(_customer, step) {
      step.delete();
      noteRun(step.key, step.attempt);
    },
    renew: () => void lost++,
  },
});

const options = { ...CALL, shareRequests: job.shareRequests, onEphemeralLost: () => void lost++ };
const cluster = job.attaches
  ? await attach(job.urls.at(-1) ?? "", { ...options, actors: [Customer] })
  : connect([...job.urls], options);

const untilDue = ({ atMs }: DueTime): number => Math.max(1_000, atMs - Date.now());

function releaseOf(claim: { readonly signal: AbortSignal; release(): Promise<void> }): Finish {
  return () => {
    if (claim.signal.aborted) {
      lost++;
      console.error(String(claim.signal.reason));
    }
    return claim.release();
  };
}

const CREATE: Record<ThingName, (id: number, due: DueTime) => Promise<Finish | undefined>> = {
  async schedules(id, { cron }) {
    cluster.schedule(`job-${id}`, cron, ({ attempt }) => noteRun(`job-${id}`, attempt));
    const finish = awaitRun(`job-${id}`);
    // The client declares in the background, in about the order of the calls.
    const isUnknown = (): Promise<boolean> =>
      cluster.runs(`job-${id}`).then(
        () => false,
        () => true,
      );
    while (id === job.count - 1 && (await isUnknown())) await setTimeout(250);
    return finish;
  },
  async actors(id, { atMs }) {
    const finish = awaitRun(`customers/${id}`);
    await cluster.actor(Customer, `${id}`).plan(atMs);
    return finish;
  },
  async ids(id, due) {
    const customer = cluster.actor(Customer, `${id % ACTORS_WITH_IDS}`);
    await customer.with({ id: `call-${id}`, idTtl: untilDue(due) }).count();
    return undefined;
  },
  "ttl keys": async (id, due) => void (await cluster.put(`ttl/${id}`, "", { ttl: untilDue(due) })),
  locks: async (id) => releaseOf(await cluster.lock(`lock-${id}`).acquire(CALL)),
  semaphores: async (id) => releaseOf(await cluster.semaphore(`permits-${id}`, 3).acquire(CALL)),
  "ephemeral keys": async (id) => void (await cluster.put(`here/${id}`, "", { ephemeral: true })),
  async watches(id) {
    const key = `watched/${id}`;
    await cluster.put(key, "first");
    const entries = cluster.watch(key, { initial: true });
    await entries.next();
    const change = entries.next();
    return async () => {
      await cluster.put(key, "second");
      if ((await change).value?.value !== "second") lost++;
      await entries.return?.();
    };
  },
  async topics(id) {
    const subscription = await cluster.subscribe(`topic-${id}`);
    const messages = subscription[Symbol.asyncIterator]();
    const failoverGap = messages.next();
    return async () => {
      await failoverGap;
      await cluster.publish(`topic-${id}`, "news");
      for await (const { gap } of subscription) if (!gap) break;
    };
  },
};

async function runAll(tasks: readonly Finish[]): Promise<void> {
  const left = tasks.values();
  const work = async (): Promise<void> => {
    for (const task of left) await task();
  };
  await Promise.all(Array.from({ length: CALLERS }, work));
}

const finishes: Finish[] = [];
const creationsOf = (thing: ThingName, due: DueTime): Finish[] =>
  Array.from({ length: job.count }, (_, id) => async () => {
    const finish = await CREATE[thing](id, due);
    if (finish) finishes.push(finish);
  });

await cluster.listMembers();
console.log(lost);
for await (const line of createInterface({ input: process.stdin })) {
  const { step, ...due }: DueTime & { readonly step: string } = JSON.parse(line);
  if (step === "create") await runAll(job.things.flatMap((thing) => creationsOf(thing, due)));
  else if (step === "due") await runAll(finishes);
  else await cluster.close();
  console.log(lost);
}
