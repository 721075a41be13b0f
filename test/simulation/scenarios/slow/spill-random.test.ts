import { expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { HedgerowError } from "../../../../src/errors.ts";
import type { SpillStore } from "../../../../src/api/spill.ts";
import { RunningChecksum } from "../../../../src/spill/checksum.ts";
import { PeerSegments } from "../../../../src/spill/remote/peer-segments.ts";
import { testSeeds } from "../../seeds.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../../timeout.ts";
import type { SimulatedNode } from "../../world/cluster.ts";
import { Prng } from "../../world/prng.ts";
import { checkAll, pour } from "../../../kit/spill.ts";
import { claim, EXPIRY_MS, keptBy, RECORD_BYTES, spilled } from "../spill-kit.ts";
import type { Story } from "../world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const FAULTS = 8;
const GENTLE = ["claim", "claim", "partition", "pause", "loss"] as const;
/** Maximum length of a gentle fault: the owner still renews its segments before they expire. */
const SHORT_MS = 9_000;

/** Reads all records, and skips lost ranges. Returns the number of lost records. Throws if a record was changed. */
async function readAll(store: SpillStore, allInReach: boolean): Promise<number> {
  let lost = 0;
  for (let from = 0; from < store.count;) {
    try {
      from += await checkAll(store, RECORD_BYTES, from);
    } catch (error) {
      if (!HedgerowError.is(error, "data_lost", "out_of_reach")) throw error;
      if (allInReach && error.code === "out_of_reach") throw error;
      const range = error.lost ?? { from: -1, to: -1 };
      if (range.from < from || range.to <= range.from) throw new Error("an invalid range");
      lost += range.to - range.from;
      from = range.to;
    }
  }
  return lost;
}

function append(story: Story, store: SpillStore): void {
  const { count } = store;
  const { error } = story.outcome(pour(store, count, count + 50, RECORD_BYTES), 300_000);
  if (error !== null) expect(["data_lost", "out_of_reach", "no_space"]).toContain(error.code);
}

/** Begins and ends a fault. Gentle faults lose no record, because the owner renews its segments between them. */
function makeFault(story: Story, prng: Prng, owner: SimulatedNode, gentle: boolean): void {
  const { cluster } = story;
  const others = cluster.nodes.filter((node) => node !== owner);
  const other = prng.pick(others);
  const ms = gentle ? prng.between(100, SHORT_MS) : prng.between(100, 3 * EXPIRY_MS);
  const kind = prng.pick(gentle ? GENTLE : [...GENTLE, "restart" as const]);
  if (kind === "claim") {
    const all = [owner, ...others];
    for (const victim of all) if (prng.chance(0.5)) claim(story, prng.pick(all), victim);
  }
  if (kind === "restart") cluster.crash(other);
  if (kind === "pause") cluster.pause(other);
  if (kind === "partition") cluster.partition([prng.chance(0.5) ? owner : other], prng.chance(0.3));
  if (kind === "loss") Object.assign(cluster.network.faults, { loss: 0.1, duplication: 0.1 });
  story.pass(ms);
  cluster.network.healAll();
  cluster.resume(other);
  if (kind === "restart") cluster.restart(other);
}

testSeeds(
  "with random faults a record is read unchanged or reported as lost, and hosts free it in the end",
  "spill",
  { short: 12, long: 200 },
  (seed) => play(seed).then(() => []),
);

/** Reads a store whose hosts change one byte in the middle of each segment. */
async function readDamaged() {
  const { fetch } = PeerSegments.prototype;
  using _ = spyOn(PeerSegments.prototype, "fetch").mockImplementation(async function (
    this: PeerSegments,
    location,
    into,
    signal,
  ) {
    await fetch.call(this, location, into, signal);
    const middle = location.layout.valuesAt + (location.layout.valueBytes >> 1);
    into[middle] = ~(into[middle] as number);
  });
  const { story, store } = await spilled();
  return story.outcome(readAll(store, true));
}

test("records that a host has changed are reported as lost", async () => {
  const { value: lost, error } = await readDamaged();
  expect(error).toBeNull();
  expect(lost).toBeGreaterThan(0);
});

test("control: without checksums, a changed record is read", async () => {
  using _ = spyOn(RunningChecksum.prototype, "of").mockReturnValue(0n);
  expect((await readDamaged()).error?.message).toMatch(/record \d+ is another/);
});

async function play(seed: number): Promise<void> {
  const { story, owner, store } = await spilled({ nodes: 4, seed });
  const others = story.cluster.nodes.filter((node) => node !== owner);
  const prng = new Prng(seed);
  const gentle = prng.chance(0.5);
  for (let i = 0; i < FAULTS; i++) {
    makeFault(story, prng, owner, gentle);
    if (prng.chance(0.5)) append(story, store);
    if (prng.chance(0.3)) expect(story.outcome(readAll(store, false), 600_000).error).toBeNull();
    story.pass(gentle || prng.chance(0.5) ? EXPIRY_MS : prng.between(0, 5_000));
  }
  story.pass(EXPIRY_MS);
  const { value: lost, error } = story.outcome(readAll(store, true), 600_000);
  expect(error).toBeNull();
  if (gentle) expect(lost).toBe(0);
  if (prng.chance(0.5)) story.cluster.crash(owner);
  else expect(story.outcome(store.close()).error).toBeNull();
  story.until("the hosts have freed all segments", 1.1 * EXPIRY_MS, () =>
    others.every((node) => keptBy(node) === 0),
  );
}
