import { expect, test } from "bun:test";
import { maglev, multiprobe, rendezvous, ring, ringHash } from "../../../src/hashing/algorithms.ts";
import { shardKey } from "../../../src/hashing/key.ts";
import { Maglev } from "../../../src/hashing/maglev.ts";
import type { Placement } from "../../../src/hashing/placement.ts";
import { pointsOf } from "../../../src/hashing/tokens.ts";
import { envoyRing } from "../../../src/hashing/ring.ts";
import { Modulus } from "../../../src/hashing/uint64.ts";
import { bigintOf, keyFrom, participant, participants } from "./kit.ts";

const nodesABC = participants("node-a", "node-b", "node-c");
const ports = [90, 91, 92, 93, 94, 95];
const hosts = ports.map((port) => `127.0.0.1:${port}`);

const namesOf = (nodes: readonly { readonly name: string }[]) => nodes.map(({ name }) => name);

/** Places nodes with these sorted hash keys. Each node's slot is its index. */
function placed<P extends Placement>(empty: P, names: readonly string[], weights: number[] = []) {
  return empty.over(names.map((key, slot) => ({ slot, key, weight: weights[slot] ?? 1 })));
}

/** Returns the slots of the owners in a Maglev table, entry by entry. */
function tableOf(size: number, names: readonly string[], weights?: number[]): number[] {
  const placement = placed(new Maglev(new Modulus(size)), names, weights);
  return Array.from({ length: size }, (_, key) => placement.owner(0, key));
}

test("shardKey hashes example-key like Go", () => {
  expect(bigintOf(shardKey("example-key"))).toBe(6236200483676591104n);
});

test("ckit's own example: on a ring of 256 tokens node-b owns example-key", () => {
  const sharder = ring(256);
  sharder.update([
    ...["viewer-a", "viewer-b", "viewer-c"].map((name) => ({ name, state: "viewer" as const })),
    ...participants("node-a", "node-b"),
    { name: "node-c", state: "terminating" },
  ]);
  expect(sharder.owner("example-key").name).toBe("node-b");
});

test("tokens 0, 1 and 255 of node-a equal ckit's", () => {
  const halves = pointsOf("node-a", 1, 256);
  const tokens = [0, 1, 255].map((index) =>
    bigintOf({ high: halves[2 * index] as number, low: halves[2 * index + 1] as number }),
  );
  expect(tokens).toEqual([4463094017149013872n, 15528781576575175910n, 5272981526377384466n]);
});

test("ring, rendezvous and multiprobe order three nodes for example-key like ckit", () => {
  const orders = [ring(256), rendezvous(), multiprobe()].map((sharder) => {
    sharder.update(nodesABC);
    return namesOf(sharder.lookup("example-key", 3)).map((name) => name.at(-1));
  });
  expect(orders).toEqual([
    ["c", "b", "a"],
    ["c", "a", "b"],
    ["b", "a", "c"],
  ]);
});

test("ringHash gives six hosts the same twelve entries as Envoy", () => {
  const ringOfSix = placed(envoyRing({ minRingSize: 12, maxRingSize: 8_388_608 }), hosts);
  const entries: [number, bigint][] = [
    [94, 833437586790550860n],
    [92, 928266305478181108n],
    [90, 1033482794131418490n],
    [95, 3551244743356806947n],
    [93, 3851675632748031481n],
    [91, 5583722120771150861n],
    [91, 6311230543546372928n],
    [93, 7700377290971790572n],
    [95, 13144177310400110813n],
    [92, 13444792449719432967n],
    [94, 15516499411664133160n],
    [90, 16117243373044804889n],
  ];
  const ownerOf = (value: bigint) => {
    const { high, low } = keyFrom(value);
    return ports[ringOfSix.owner(high, low)];
  };
  entries.forEach(([port, hash], index) => {
    const next = entries[(index + 1) % entries.length] as [number, bigint];
    expect([ownerOf(hash), ownerOf(hash + 1n)]).toEqual([port, next[0]]);
  });
  expect([ownerOf(0n), ownerOf(2n ** 64n - 1n)]).toEqual([94, 94]);
});

test("Maglev tables equal Envoy's, with and without hash keys and weights", () => {
  expect(tableOf(7, hosts)).toEqual([2, 4, 0, 1, 5, 0, 3]);
  expect(tableOf(7, ports.map(String))).toEqual([2, 5, 0, 3, 4, 1, 0]);
  const weighted = tableOf(17, hosts.slice(0, 2), [1, 2]);
  expect(weighted.join("")).toBe("10010110111110101");
});

test("ringHash and maglev with Envoy's defaults choose Envoy's owners", () => {
  const nodes = participants("10.0.0.1:8080", "10.0.0.2:8080", "10.0.0.3:8080");
  expect(bigintOf(shardKey("codepair$xqvlad"))).toBe(4152414100403942786n);
  const owners = [ringHash(), maglev()].map((sharder) => {
    sharder.update(nodes);
    return ["codepair$xqvlad", "tenant-1/doc-1"].map((key) => sharder.owner(key).name);
  });
  expect(owners).toEqual([
    ["10.0.0.3:8080", "10.0.0.2:8080"],
    ["10.0.0.2:8080", "10.0.0.1:8080"],
  ]);
});

test("Envoy's algorithms hash the hash key, ckit's the name", () => {
  const renamed = ports.map((port) => ({
    ...participant(`pod-${port}`),
    hashKey: `127.0.0.1:${port}`,
  }));
  const sharder = maglev({ tableSize: 7 });
  sharder.update(renamed);
  expect(sharder.owner(keyFrom(0n)).name).toBe("pod-92");
  const [named, plain] = [ring(256), ring(256)];
  named.update(nodesABC.map((node) => ({ ...node, hashKey: `other-${node.name}` })));
  plain.update(nodesABC);
  expect(namesOf(named.lookup("example-key", 3))).toEqual(namesOf(plain.lookup("example-key", 3)));
});
