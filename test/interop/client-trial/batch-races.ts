// Races of calls that share a request.
import { Recorder } from "../../process/faults/recorder.ts";
import { type BatchEnd, BatchProxy } from "./batch-proxy.ts";
import type { DriverProcess } from "./driver-process.ts";
import { expectFree, interrupt, isHeld, type Race, type Scene, WAIT_MS } from "./races.ts";

/** Calls of a kind that fill a client's requests in flight, and a batch. */
const CALLS = 16;
/** A slow machine may start the calls so far apart that each one travels alone. */
const MAX_BURSTS = 30;

/** Repeats a burst of calls until it returns true. */
async function untilShared(what: string, burst: (n: number) => Promise<boolean>): Promise<void> {
  for (let n = 0; n < MAX_BURSTS; n++) if (await burst(n)) return;
  throw new Error(`no batch had ${what}: the client or the node does not share requests`);
}

interface Break {
  /** Number of results that reach the client. */
  readonly results: number;
  readonly end: BatchEnd;
  /** Whether the proxy refuses all later attempts, so a call must report what it knows of the broken one. */
  readonly isFinal: boolean;
}

const BREAKS: readonly Break[] = [false, true].flatMap((isFinal) =>
  [0, 1].flatMap((results) =>
    (["cut", "short"] as const).map((end) => ({ results, end, isFinal })),
  ),
);

/** Breaks the next batch with this text that has several results. Returns a function that tells whether one came. */
function breakNextBatch(
  proxy: BatchProxy,
  text: string,
  { results, end, isFinal }: Break,
): () => boolean {
  let hasBroken = false;
  proxy.refuse = () => (hasBroken && isFinal ? 401 : null);
  proxy.respond = async (request, all) => {
    if (hasBroken || all.length < 2 || !request.text.includes(text))
      return { results: all, end: "short" };
    hasBroken = true;
    return { results: all.slice(0, results), end };
  };
  return () => hasBroken;
}

/** The node makes all writes and reads of a batch, but the client gets few of their results, or none. */
async function breakBatches(scene: Scene): Promise<void> {
  await using proxy = await BatchProxy.before(scene.follower.place.http);
  const recorder = new Recorder(WAIT_MS);
  let driver = await scene.startDriverAt(proxy.host);
  for (const [i, fault] of BREAKS.entries()) {
    if (BREAKS[i - 1]?.isFinal) {
      // After a proxy's refusal a client may send no batches for a minute.
      proxy.refuse = () => null;
      await driver[Symbol.asyncDispose]();
      driver = await scene.startDriverAt(proxy.host);
    }
    const keys: string[] = [];
    await untilShared("writes", async (n) => {
      const prefix = `broken-${i}-${n}-`;
      const hasBroken = breakNextBatch(proxy, prefix, fault);
      const write = async (_: unknown, call: number): Promise<void> => {
        const [key, noAppend] = [`${prefix}${call}`, call % 4 === 0];
        keys[call] = key;
        const { kind } = await (call % 4 === 1
          ? recorder.transact(driver, [{ key, ifVersion: "" }, { key: `${prefix}other-${call}` }])
          : recorder.put(driver, noAppend ? { key, noAppend } : { key, ifVersion: "" }));
        if (!noAppend && !fault.isFinal && kind !== "written")
          scene.violations.push(`the write of ${key} was not repeated: it is ${kind}`);
        if (noAppend && proxy.passed.filter(({ text }) => text.includes(key)).length > 1)
          scene.violations.push(`the put of ${key} has no id, but was sent again`);
      };
      await Promise.all(Array.from({ length: CALLS }, write));
      return hasBroken();
    });
    if (fault.isFinal) continue;
    await untilShared("reads", async () => {
      const hasBroken = breakNextBatch(proxy, "broken-", fault);
      const found = await Promise.all(keys.map((key) => recorder.get(driver, key, 0)));
      if (found.includes(null)) scene.violations.push("a get was not repeated");
      return hasBroken();
    });
  }
  scene.violations.push(...(await recorder.violations(scene.leader)));
}

/** The proxy holds a batch's grants back while one of its calls is interrupted. Afterwards all claims must be free. */
async function interruptBatchedGrant(
  scene: Scene,
  proxy: BatchProxy,
  driver: DriverProcess,
  method: "Lock" | "Permit",
  how: "cancellation" | "close",
): Promise<void> {
  await untilShared(`the grant of a ${method}`, async (n) => {
    const names = Array.from({ length: CALLS }, (_, i) => `${method}-${how}-${n}-${i}`);
    const last = names.at(-1) as string;
    const cancel = new AbortController();
    let interrupted: Promise<boolean> | undefined;
    const interruptIfGranted = async (): Promise<boolean> => {
      if (!(await isHeld(scene, last))) return false;
      await interrupt(driver, how, cancel);
      return true;
    };
    proxy.respond = async (request, results) => {
      // Only the first request with the name is its acquisition.
      if (request === proxy.passed.find(({ text }) => text.includes(last))) {
        interrupted = interruptIfGranted();
        await interrupted;
      }
      return { results, end: "short" };
    };
    const signalOf = (name: string) =>
      name === last && how === "cancellation" ? cancel.signal : undefined;
    const answers = await Promise.all(
      names.map((name) => driver.call(method, { name }, WAIT_MS, signalOf(name))),
    );
    if (!(await interrupted)) return false;
    for (const [i, answer] of answers.entries()) {
      const mayFail = how === "close" || names[i] === last;
      if (!answer.ok && (!mayFail || answer.code === "internal"))
        scene.violations.push(`${names[i]}: ${answer.code}: ${answer.message}`);
    }
    await Promise.all(
      names.map((name) => expectFree(scene, name, `a batched ${method} is held after its ${how}`)),
    );
    return true;
  });
}

export const BATCH_RACES: Readonly<Record<string, Race>> = {
  "a batch's stream breaks before any result, or after one": {
    symptom: /is there, though refused/,
    defect: [
      /mayHaveStarted \? unknownOutcomeError\d*\((\w+)\)/,
      '!isRefused ? new HedgerowError("unavailable", $1.message)',
    ],
    run: breakBatches,
  },

  "batched grants cross their cancellation, and the close of their client": {
    symptom: /a batched Lock is held after its cancellation/,
    defect: [
      /if \(this\.#isAbandonedAcquisition\)\s*this\.#abandonGrant\(\w+\);/,
      "if (this.options.acquisition?.canceled.aborted) this.fail(this.options.acquisition.canceled.reason);",
    ],
    async run(scene) {
      await using proxy = await BatchProxy.before(scene.leader.place.http);
      const driver = await scene.startDriverAt(proxy.host);
      await interruptBatchedGrant(scene, proxy, driver, "Lock", "cancellation");
      await interruptBatchedGrant(scene, proxy, driver, "Permit", "cancellation");
      await interruptBatchedGrant(scene, proxy, driver, "Lock", "close");
    },
  },
};
