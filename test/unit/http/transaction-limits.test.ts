// The limits of transactions and lifetimes at their bounds, through a follower's library calls and its client API.
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { durationFromMs } from "@bufbuild/protobuf/wkt";
import { ConnectError } from "@connectrpc/connect";
import { fromConnectError } from "../../../src/rpc/errors.ts";
import { type ServedCluster, startServedCluster } from "../../kit/http/served-cluster.ts";
import { failureOf } from "../../kit/wait.ts";
import { PROTOCOLS } from "./client-listeners.ts";

const MIB = 1024 * 1024;
const DAY_MS = 86_400_000;

interface Put {
  readonly key: string;
  readonly value: string;
  readonly ttl?: number;
}

/** `absent`: keys that the transaction only checks. */
type Transact = (puts: readonly Put[], absent?: readonly string[]) => Promise<unknown>;

let cluster: ServedCluster;
beforeAll(async () => {
  cluster = await startServedCluster();
});
afterAll(() => cluster[Symbol.asyncDispose]());

const conditionsOf = (absent: readonly string[] = []) =>
  absent.map((key) => ({ key, version: "" }));

const byLibrary: Transact = (put, absent) =>
  cluster.follower.node.transaction({ put, if: conditionsOf(absent) });

const byClientApi =
  (protocol: (typeof PROTOCOLS)[number]): Transact =>
  (puts, absent) =>
    cluster.follower.listeners
      .client(protocol)
      .transact({
        puts: puts.map(({ ttl, ...put }) => ({ ...put, ...(ttl && { ttl: durationFromMs(ttl) }) })),
        conditions: conditionsOf(absent),
      })
      .catch((error: unknown) => Promise.reject(fromConnectError(ConnectError.from(error))));

/** Two puts whose keys and values have `bytes` together. */
function putsOf(prefix: string, bytes: number): Put[] {
  const [a, b] = [`${prefix}a`, `${prefix}b`];
  const rest = bytes - 2 * MIB - a.length - b.length;
  return [
    { key: a, value: "x".repeat(2 * MIB) },
    { key: b, value: "x".repeat(rest) },
  ];
}

describe.each([
  ["the library", byLibrary],
  ...PROTOCOLS.map((name) => [name, byClientApi(name)] as const),
] as const)("through %s", (way, transact) => {
  const keysOf = async (prefix: string) => (await cluster.leader.node.keys({ prefix })).keys.length;

  async function expectRefused(
    prefix: string,
    call: Promise<unknown>,
    code: string,
    limit: RegExp,
  ) {
    expect(await failureOf(call)).toMatchObject({ code, message: expect.stringMatching(limit) });
    expect(await keysOf(prefix)).toBe(0);
  }

  test("a transaction of 101 keys writes nothing, even if one is only checked; one of 100 is written", async () => {
    const prefix = `${way}/keys/`;
    const puts = Array.from({ length: 101 }, (_, i) => ({ key: `${prefix}${i}`, value: "v" }));
    const limit = /101 keys, the limit is 100: split it/;
    await expectRefused(prefix, transact(puts), "too_large", limit);
    await expectRefused(prefix, transact(puts.slice(1), ["checked"]), "too_large", limit);
    await transact(puts.slice(1));
    expect(await keysOf(prefix)).toBe(100);
  });

  test("a transaction of more than 4 MiB writes nothing; one of 4 MiB is written", async () => {
    const prefix = `${way}/bytes/`;
    await expectRefused(prefix, transact(putsOf(prefix, 4 * MIB + 1)), "too_large", /4194304/);
    await transact(putsOf(prefix, 4 * MIB));
    expect(await keysOf(prefix)).toBe(2);
  });

  test("a ttl below 1s or above 3650d writes no key of its transaction; both bounds are accepted", async () => {
    const prefix = `${way}/ttl/`;
    const withTtl = (ttl: number) =>
      transact([
        { key: `${prefix}stays`, value: "v" },
        { key: `${prefix}ends`, value: "v", ttl },
      ]);
    for (const ttl of [999, 3_650 * DAY_MS + 1]) {
      await expectRefused(prefix, withTtl(ttl), "invalid_argument", /1s to 3650d/);
    }
    await withTtl(1_000);
    await withTtl(3_650 * DAY_MS);
    expect(await keysOf(prefix)).toBe(2);
  });
});
