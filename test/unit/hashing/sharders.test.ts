import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { shardKey } from "../../../src/hashing/key.ts";
import type { ShardNode, ShardView } from "../../../src/hashing/node.ts";
import type { Sharder } from "../../../src/hashing/sharder.ts";
import { ALL, bigintOf, keyFrom, keys, numbered, participant } from "./kit.ts";

const NAMES = ["a", "b", "node-c", "ünï", "\u{1f600}", "\uffff", "10.0.0.7:8080", "z".repeat(300)];

const node: fc.Arbitrary<ShardNode> = fc.record({
  name: fc.constantFrom(...NAMES),
  state: fc.constantFrom("viewer", "participant", "terminating"),
  weight: fc.constantFrom(undefined, 0, 1, 1, 2, 5),
});
const cluster = fc.uniqueArray(node, { selector: ({ name }) => name });
const key = fc.bigInt(0n, 2n ** 64n - 1n).map(keyFrom);

const namesOf = (nodes: readonly ShardNode[]) => nodes.map(({ name }) => name);

/** The nodes that take part, computed independently of the product. */
function members(nodes: readonly ShardNode[], view: ShardView) {
  return nodes
    .map(({ name, state, weight = 1 }) => ({ name, state, weight }))
    .filter(({ state, weight }) => weight > 0 && state !== "viewer")
    .filter(({ state }) => view === "read" || state === "participant");
}

function ownersOf(sharder: Sharder, sample: readonly string[]): string[] {
  return sample.map((each) => sharder.owner(each).name);
}

for (const { name, fast, plain } of ALL) {
  test(`${name}: after any changes, owners in both views equal those of a version without updates, in bigints`, async () => {
    await fc.assert(
      fc.property(fc.array(cluster, { minLength: 1, maxLength: 6 }), fc.array(key), (steps, ks) => {
        const sharder = fast();
        for (const nodes of steps) {
          sharder.update(nodes);
          for (const view of ["read", "readWrite"] as const) {
            const counted = members(nodes, view);
            expect(sharder.size(view)).toBe(counted.length);
            if (counted.length === 0) continue;
            const expected = plain(counted);
            for (const each of ks) {
              const order = expected.order(bigintOf(each));
              expect(sharder.owner(each, view).name).toBe(order[0] as string);
              for (const count of new Set([1, 2, counted.length])) {
                if (count > counted.length) continue;
                const found = sharder.lookup(each, count, view);
                expect(namesOf(found)).toEqual(order.slice(0, count));
              }
            }
          }
        }
      }),
      { numRuns: 40 },
    );
  });

  test(`${name}: text and its hash have the same owners`, () => {
    const sharder = fast();
    sharder.update(numbered(9));
    for (const each of keys(50)) {
      expect(sharder.owner(shardKey(each))).toBe(sharder.owner(each));
      expect(sharder.lookup(shardKey(each), 3)).toEqual(sharder.lookup(each, 3));
    }
  });
}

/** Number of keys that moved to or from `who`, and between other nodes. */
function moved(before: readonly string[], after: readonly string[], who: string) {
  let [through, astray] = [0, 0];
  before.forEach((owner, index) => {
    const now = after[index] as string;
    if (owner === now) return;
    if (owner === who || now === who) through++;
    else astray++;
  });
  return { through, astray };
}

const sample = keys(20_000);
const NODES = 20;

/** Maximum share of keys that a new node moves between other nodes. Only Envoy's tables depend on all nodes. */
const ASTRAY: Record<string, number> = { maglev: 0.05, ringHash: 0.08 };

for (const { name, usual, uneven } of ALL) {
  const astrayAtMost = ASTRAY[name] ?? 0;
  const strays = astrayAtMost === 0 ? "no others" : `of others at most ${astrayAtMost}`;

  test(`${name}: a new node takes its share of the keys, ${strays} move, and it returns them`, () => {
    const nodes = numbered(NODES);
    const newcomer = participant("10.1.2.3:8080");
    const sharder = usual();
    sharder.update(nodes);
    const before = ownersOf(sharder, sample);
    sharder.update([...nodes, newcomer]);
    const { through, astray } = moved(before, ownersOf(sharder, sample), newcomer.name);
    const share = (through / sample.length) * (NODES + 1);
    expect(Math.abs(share - 1)).toBeLessThan(uneven * 1.2);
    expect(astray / sample.length).toBeLessThanOrEqual(astrayAtMost);
    sharder.update(nodes);
    expect(ownersOf(sharder, sample)).toEqual(before);
  });

  test(`${name}: keys are distributed evenly, and by weight`, () => {
    const nodes = [...numbered(8), participant("double", 2), participant("none", 0)];
    const sharder = usual();
    sharder.update(nodes);
    const counts = new Map<string, number>();
    for (const owner of ownersOf(sharder, sample)) counts.set(owner, (counts.get(owner) ?? 0) + 1);
    for (const { name: each, weight = 1 } of nodes) {
      const share = ((counts.get(each) ?? 0) * 10) / sample.length;
      expect(Math.abs(share - weight), each).toBeLessThanOrEqual(uneven * weight);
    }
  });

  test(`${name}: a node that becomes heavier takes keys, and loses none`, () => {
    const nodes = numbered(NODES);
    const heavier = nodes.map((each, index) => (index === 7 ? { ...each, weight: 3 } : each));
    const sharder = usual();
    sharder.update(nodes);
    const before = ownersOf(sharder, sample);
    sharder.update(heavier);
    const after = ownersOf(sharder, sample);
    const who = heavier[7]?.name as string;
    const [had, has] = [before, after].map((owners) => owners.filter((owner) => owner === who));
    expect(has?.length).toBeGreaterThan(2 * (had?.length as number));
    if (astrayAtMost === 0) {
      expect(moved(before, after, who).astray).toBe(0);
      expect(before.every((owner, index) => owner !== who || after[index] === who)).toBe(true);
    }
  });

  test(`${name}: after many changes, with unique names, owners equal those of a new sharder`, () => {
    const sharder = usual();
    let at = 0;
    const batch = () => Array.from({ length: 5 }, () => participant(`pod-${at++}`));
    let nodes = [...batch(), ...batch()];
    for (let step = 0; step < 40; step++) {
      nodes = [...nodes.slice(step % 4), ...batch().slice(0, (step % 4) + (step % 3) - 1)];
      sharder.update(nodes);
    }
    const fresh = usual();
    fresh.update(nodes.toReversed());
    expect(nodes.length).toBeGreaterThan(3);
    for (const each of keys(200)) {
      expect(sharder.lookup(each, 3)).toEqual(fresh.lookup(each, 3));
    }
  });
}

for (const { name, usual } of ALL.filter((each) => ["ring", "rendezvous"].includes(each.name))) {
  test(`${name}: without its first owner a key goes to its second, and the others stay in order`, () => {
    const nodes = numbered(12);
    const [sharder, without] = [usual(), usual()];
    sharder.update(nodes);
    for (const each of keys(200)) {
      const [first, ...others] = sharder.lookup(each, 4);
      without.update(nodes.filter((other) => other !== first));
      expect(without.lookup(each, 3)).toEqual(others);
    }
  });
}
