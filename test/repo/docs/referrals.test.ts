// examples/actors/referrals.py, in which one actor changes another once.
import { expect } from "bun:test";
import { connect } from "../../../src/client/index.ts";
import { atEnd } from "../../kit/at-end.ts";
import { serve } from "../../kit/cli/serve-kit.ts";
import { failureOf, until } from "../../kit/wait.ts";
import { type ProgramTest, testProgram } from "./test-program.ts";

const PAGE = "docs/guide/actors.md";
const WAIT_MS = 60_000;

/** Fails the first attempt of each reward after its call, as a crash would. */
const failingOnce = (source: string) =>
  source.replace("add_free_month)", "$&; assert activity.attempt > 1");

/** Starts the program, in which ann has referred bob, whose reward has run twice. */
async function startCustomers(page: ProgramTest, edit = (source: string) => source) {
  const { url } = await serve(page.folder, ["--state-prefix", "customers/"]);
  await page.start({ url, edit: (source) => edit(failingOnce(source)) });
  const cluster = connect(url, { timeoutMs: WAIT_MS });
  atEnd(() => cluster.close());
  const call = (id: string, method: string, ...args: unknown[]) =>
    cluster.sendToOwner(`customers/${id}`, JSON.stringify({ method, args }));
  const read = async (key: string) => JSON.parse((await cluster.getEntry(key))?.value ?? "{}");
  /** Waits until the reward has ended, and returns the days until its next try, if any. */
  const untilRewarded = async (id: string) => {
    const daysLeft = async () => {
      const alarm = await read(`__alarms/customers/${id}`);
      return alarm.at === undefined ? undefined : Math.round((alarm.at - Date.now()) / 86_400_000);
    };
    const hasEnded = async () =>
      ((await daysLeft()) ?? 1) > 0 &&
      (await cluster.inspectActor(`customers/${id}`)).activities.length === 0;
    await until("the reward has ended", hasEnded, WAIT_MS);
    return await daysLeft();
  };
  /** Makes the next try due, in place of a wait. */
  const fireReward = async (id: string) => {
    await cluster.put(`__alarms/customers/${id}`, '{"at":0}');
    return await untilRewarded(id);
  };
  const freeMonths = async () => (await read("customers/ann")).free_months;
  await call("ann", "join");
  await call("bob", "join", "ann");
  await untilRewarded("bob");
  return { cluster, call, untilRewarded, fireReward, freeMonths };
}

testProgram(
  PAGE,
  "referrals",
  "a reward counts once, follows a rejection with a new id, and revives no deleted referrer",
  async (page) => {
    const { cluster, call, untilRewarded, fireReward, freeMonths } = await startCustomers(page);
    expect(await freeMonths()).toBe(1);
    expect(await failureOf(call("cy", "join", "cy"))).toMatchObject({
      rejection: { code: "unknown_referrer" },
    });

    await call("ann", "set_suspended", true);
    for (const id of ["cy", "dee"]) {
      await call(id, "join", "ann");
      expect(await untilRewarded(id)).toBe(7);
    }
    await call("ann", "set_suspended", false);
    await fireReward("cy");
    expect(await freeMonths()).toBe(2);

    await cluster.delete("customers/ann");
    expect([await fireReward("dee"), await freeMonths()]).toEqual([undefined, undefined]);
  },
);

testProgram(
  PAGE,
  "referrals",
  "control: without the activity's id, a reward counts again",
  async (page) => {
    const edit = (source: string) => source.replace(".with_id(activity.id, ttl=30 * DAY)", "");
    const { freeMonths } = await startCustomers(page, edit);
    expect(await freeMonths()).toBe(2);
  },
);
