// The cases of `update` in the suite of the interface `Cluster`.
import { fails, same, until } from "./assertions.ts";
import type { SuiteWorld } from "./cases.ts";

const increment = (count = "0") => `${Number(count) + 1}`;
const PATIENT = { timeoutMs: 60_000 };

/** Starts an update that keeps its turn until `finish` is called. */
async function blockUpdates({ a, name }: SuiteWorld) {
  let release: ((value: string) => void) | undefined;
  const updated = a.update(name, () => new Promise<string>((end) => (release = end)), PATIENT);
  await until("the change is called", () => release);
  return {
    finish(value: string) {
      release?.(value);
      return updated;
    },
  };
}

export const UPDATE_CASES: Record<string, (world: SuiteWorld) => Promise<void>> = {
  async "an update creates or changes a key, and writes nothing for undefined"({ a, b, name }) {
    same(await a.update(name, () => undefined), { version: "", changed: false });
    same((await a.update(name, increment)).value, "1");
    const updated = await b.update(name, async (count) => increment(count));
    const [{ version } = { version: "" }] = await a.get(name);
    same(updated, { value: "2", version, changed: true });
    same(await a.update(name, () => undefined), { value: "2", version, changed: false });
    await a.delete(name);
    same((await a.update(name, (value) => `was ${value}`)).value, "was undefined");
  },

  async "concurrent updates of one process take turns, without a conflict"({ a, name }) {
    let calls = 0;
    const counted = (count?: string) => {
      calls++;
      return increment(count);
    };
    const counts = Array.from({ length: 20 }, (_, i) => `${i + 1}`);
    const updates = await Promise.all(counts.map(() => a.update(name, counted, PATIENT)));
    same([updates.map(({ value }) => value), calls], [counts, 20]);
  },

  async "after another write an update starts again, until its deadline"({ a, b, name }) {
    const { value } = await a.update(name, async (count) => {
      if (count === undefined) await b.put(name, "10");
      return increment(count);
    });
    same(value, "11");
    const outrun = () => b.put(name, "theirs").then(() => "mine");
    await fails(() => a.update(name, outrun, { timeoutMs: 1_000 }), "conflict timeout");
    same((await a.get(name))[0]?.value, "theirs");
  },

  async "an error of a change ends its update, also a conflict, and frees the turn"({ a, name }) {
    const own = new RangeError("too little money");
    same((await a.update(name, () => Promise.reject(own)).catch((error) => error)) === own, true);
    const conflicting = () => a.put(`${name}/x`, "v", { ifVersion: "old" }).then(() => "v");
    await fails(() => a.update(name, conflicting), "conflict", 'expected "old"');
    await fails(() => a.update(name, () => 1 as never), "invalid_argument", "returned a number");
    await fails(() => a.update(name, increment, { id: "x" } as never), "invalid_argument", '"id"');
    same((await a.update(name, increment)).value, "1");
  },

  async "an update that waits for its turn ends at its deadline or signal"(world) {
    const { a, name } = world;
    const first = await blockUpdates(world);
    await fails(() => a.update(name, increment, { timeoutMs: 200 }), "overloaded", "not started");
    await fails(() => a.update(name, increment, { signal: AbortSignal.timeout(20) }), "canceled");
    await a.update(`${name}/other`, increment);
    await first.finish("10");
    same((await a.update(name, increment)).value, "11");
  },

  async "a change that never returns loses its turn at the deadline"({ a, name }) {
    const hang = () => new Promise<string>(() => {});
    await fails(() => a.update(name, hang, { timeoutMs: 300 }), "timeout overloaded");
    same((await a.update(name, increment)).value, "1");
  },

  async "an update inside a change of the same key fails, and names the cause"({ a, name }) {
    const nested = async () => (await a.update(name, increment, { timeoutMs: 200 })).value;
    await fails(() => a.update(name, nested), "invalid_argument", "change of the same key");
    const later = () => a.get(name).then(nested);
    await fails(() => a.update(name, later), "overloaded", "change of the same key");
    same(await a.get(name), []);
  },

  async "an update keeps a ttl, and an ephemeral key needs its option"({ a, name }) {
    const lifetimeAfter = async (options = {}) => {
      await a.update(name, increment, options);
      const [entry] = await a.get(name);
      return entry?.ttlMs ?? entry?.ephemeral;
    };
    same(await lifetimeAfter({ ttl: "1h" }), 3_600_000);
    same(await lifetimeAfter(), 3_600_000);
    same(await lifetimeAfter({ ttl: "2h" }), 7_200_000);
    same(await lifetimeAfter({ ephemeral: true }), true);
    await fails(lifetimeAfter, "invalid_argument", "give ephemeral: true");
    same((await a.get(name))[0]?.value, "4");
  },

  async "an update with the fence of a former holder writes nothing"({ a, b, name }) {
    const former = await a.withLock(name, async (held) => {
      await a.update(name, increment, { fence: held });
      return { name, token: held.token };
    });
    await b.withLock(name, () =>
      fails(() => a.update(name, increment, { fence: former }), "fenced"),
    );
    same((await a.get(name))[0]?.value, "1");
  },
};
