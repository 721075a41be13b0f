import { describe, expect, test } from "bun:test";
import type { Fence, Permit, PermitChange } from "../../src/store/ports.ts";
import { append } from "../kit/append.ts";
import { expectCode } from "../kit/errors.ts";
import { type MakeWorld, useWorld } from "./world.ts";

export function semaphoresContract(makeWorld: MakeWorld): void {
  describe("semaphores", () => {
    const { store, other, fence } = useWorld(makeWorld);
    const permit = (owner: string, grant = `grant-${owner}`): Permit => ({
      owner,
      holder: "10.0.0.7:8080",
      incarnation: 42,
      grant,
      detached: false,
    });
    const nothing = { limit: 1, release: [], acquire: [] };
    const change = async (semaphore: string, claim: Fence | null, what: Partial<PermitChange>) =>
      (await store().semaphores.change([{ ...nothing, semaphore, ...what }], claim))[0];
    const acquire = async (name: string, owner: string, claim: Fence, limit = 1) =>
      (await change(name, claim, { limit, acquire: [permit(owner)] }))?.[0];
    const release = (name: string, owner: string, claim: Fence) =>
      change(name, claim, { release: [permit(owner)] });
    const owners = async (name: string): Promise<string[]> =>
      (await other().semaphores.read(name)).permits.map(({ owner }) => owner);

    test("a semaphore exists from its first permit on, with the latest limit", async () => {
      const claim = await fence();
      expect(await other().semaphores.read("s")).toEqual({ limit: null, permits: [] });
      expect(await acquire("s", "a", claim, 2)).toBe("acquired");
      expect(await other().semaphores.read("s")).toEqual({ limit: 2, permits: [permit("a")] });
      expect(await acquire("s", "b", claim, 1)).toBe("full");
      expect((await other().semaphores.read("s")).limit).toBe(2);
      expect(await acquire("s", "b", claim, 3)).toBe("acquired");
      expect(await acquire("s", "c", claim, 2)).toBe("full");
      expect(await other().semaphores.read("s")).toEqual({
        limit: 3,
        permits: [permit("a"), permit("b")],
      });
      await release("s", "a", claim);
      await release("s", "b", claim);
      expect(await other().semaphores.read("s")).toEqual({ limit: null, permits: [] });
    });

    test("a revoked permit is marked, and counts until it is released", async () => {
      const claim = await fence();
      await change("s", claim, { limit: 2, acquire: [permit("a"), permit("b")] });
      const revoke = [permit("a", "another"), permit("b"), permit("absent")];
      for (let repeats = 0; repeats < 2; repeats++) {
        await change("s", claim, { revoke });
        expect(await other().semaphores.read("s")).toEqual({
          limit: 2,
          permits: [permit("a"), { ...permit("b"), revoked: true }],
        });
      }
      expect(await acquire("s", "c", claim, 2)).toBe("full");
      await change("s", claim, { release: [permit("b")], revoke });
      expect(await owners("s")).toEqual(["a"]);
    });

    test("a repeated acquisition succeeds, and another one of the same owner does not", async () => {
      const claim = await fence();
      expect(await acquire("s", "a", claim)).toBe("acquired");
      expect(await acquire("s", "a", claim)).toBe("acquired");
      expect(await change("s", claim, { acquire: [permit("a", "another")] })).toEqual(["held"]);
      expect((await other().semaphores.read("s")).permits).toEqual([permit("a")]);
      expect(await change("s", claim, { release: [permit("a", "another")] })).toEqual([]);
      expect(await owners("s")).toEqual(["a"]);
    });

    test("concurrent acquisitions never exceed the limit", async () => {
      const claim = await fence();
      const results = await Promise.all(
        Array.from({ length: 40 }, async (_, n) => {
          const { semaphores } = n % 2 === 0 ? store() : other();
          const taking = { semaphore: "s", limit: 3, acquire: [permit(`owner-${n}`)] };
          return (await semaphores.change([{ ...nothing, ...taking }], claim))[0]?.[0];
        }),
      );
      expect(results.filter((result) => result === "acquired").length).toBe(3);
      expect(results.filter((result) => result === "full").length).toBe(37);
      expect((await owners("s")).length).toBe(3);
    });

    test("several acquisitions in one change succeed in order, up to the limit", async () => {
      const claim = await fence();
      const wanted = [permit("a"), permit("b"), permit("a", "another"), permit("c"), permit("d")];
      expect(await change("s", claim, { limit: 3, acquire: wanted })).toEqual([
        "acquired",
        "acquired",
        "held",
        "acquired",
        "full",
      ]);
      expect((await owners("s")).toSorted()).toEqual(["a", "b", "c"]);
    });

    test("one change hands a permit over, to another owner or to the same one", async () => {
      const claim = await fence();
      await acquire("s", "a", claim);
      const toOther = { release: [permit("a")], acquire: [permit("b")] };
      expect(await change("s", claim, toOther)).toEqual(["acquired"]);
      expect(await owners("s")).toEqual(["b"]);
      // A retry after a lost reply changes nothing.
      expect(await change("s", claim, toOther)).toEqual(["acquired"]);
      const toSame = { release: [permit("b")], acquire: [permit("b", "again")] };
      expect(await change("s", claim, toSame)).toEqual(["acquired"]);
      expect(await other().semaphores.read("s")).toEqual({
        limit: 1,
        permits: [permit("b", "again")],
      });
    });

    test("a hand-over sees the changes that another node has made since the last one", async () => {
      const claim = await fence();
      const handOver = (from: string, to: string) => ({
        release: [permit(from)],
        acquire: [permit(to)],
      });
      await acquire("s", "a", claim);
      expect(await change("s", claim, handOver("a", "b"))).toEqual(["acquired"]);
      await other().semaphores.change(
        [{ ...nothing, semaphore: "s", ...handOver("b", "c") }],
        claim,
      );
      expect(await change("s", claim, handOver("b", "d"))).toEqual(["full"]);
      expect(await owners("s")).toEqual(["c"]);
    });

    test("several semaphores change independently in one atomic transaction", async () => {
      const claim = await fence();
      const taking = (semaphore: string, ...owners: string[]) => ({
        ...nothing,
        semaphore,
        acquire: owners.map((owner) => permit(owner)),
      });
      await acquire("t", "c", claim);
      const changes = [taking("s", "a", "b"), taking("t", "a"), taking("u", "a")];
      expect(await store().semaphores.change(changes, claim)).toEqual([
        ["acquired", "full"],
        ["full"],
        ["acquired"],
      ]);
      const back = { ...nothing, semaphore: "u", release: [permit("a")] };
      const handing = { ...taking("t", "a"), release: [permit("c")] };
      expect(await store().semaphores.change([back, handing], claim)).toEqual([[], ["acquired"]]);
      for (const name of ["s", "t"]) expect(await owners(name)).toEqual(["a"]);
      expect(await other().semaphores.read("u")).toEqual({ limit: null, permits: [] });
      const twice = store().semaphores.change([taking("v", "a"), taking("v", "b")], claim);
      await expectCode(twice, "invalid_argument");
      const stale = { ...claim, token: claim.token - 1 };
      await expectCode(store().semaphores.change([taking("v", "a"), back], stale), "fenced");
      expect(await owners("v")).toEqual([]);
      expect(await store().semaphores.change([], claim)).toEqual([]);
    });

    test("a repeated release and one of an unknown owner free no other permit", async () => {
      const claim = await fence();
      for (const owner of ["a", "b"]) await acquire("s", owner, claim, 2);
      for (const owner of ["a", "a", "nobody"]) await release("s", owner, claim);
      expect(await owners("s")).toEqual(["b"]);
      expect(await acquire("s", "c", claim, 2)).toBe("acquired");
      expect(await acquire("s", "d", claim, 2)).toBe("full");
    });

    test("a semaphore ends with its last permit, and can then have another limit", async () => {
      const claim = await fence();
      await acquire("s", "a", claim);
      await release("s", "a", claim);
      expect(await store().log.read("__hedge/semaphore/s", -1)).toEqual([]);
      expect(await other().semaphores.read("s")).toEqual({ limit: null, permits: [] });
      expect(await acquire("s", "a", claim, 5)).toBe("acquired");
      // The same in the change that releases the last permit.
      const drained = { limit: 7, release: [permit("a")], acquire: [permit("b")] };
      expect(await change("s", claim, drained)).toEqual(["acquired"]);
      expect(await other().semaphores.read("s")).toEqual({ limit: 7, permits: [permit("b")] });
      expect(await store().log.read("__hedge/semaphore/s", -1)).toMatchObject([{ id: "limit=7" }]);
    });

    test("with `limitRow` a semaphore exists without permits, until it was full", async () => {
      const limit = async () => (await other().semaphores.read("s")).limit;
      await change("s", null, { limit: 2, limitRow: "create" });
      await change("s", null, { limit: 3, limitRow: "create" });
      const kept = { limit: 2, limitRow: "keep" } as const;
      await change("s", null, { ...kept, acquire: [permit("a")] });
      await change("s", null, { ...kept, release: [permit("a")] });
      expect(await limit()).toBe(2);
      await change("s", null, { ...kept, acquire: [permit("a"), permit("b")] });
      await change("s", null, {
        ...kept,
        release: [permit("a"), permit("b")],
        acquire: [permit("c")],
      });
      expect(await limit()).toBe(2);
      await change("s", null, { ...kept, release: [permit("c")], limitRow: "stay" });
      expect(await limit()).toBeNull();
      const rows = () => other().log.read("__hedge/semaphore/s", -1);
      expect(await rows()).toHaveLength(1);
      await change("s", null, kept);
      expect(await rows()).toEqual([]);
    });

    test("a release does not affect the owner's permits of semaphores with similar names", async () => {
      const claim = await fence();
      const names = ["s", "s/t", "st", "S", "s%"];
      for (const name of names) expect(await acquire(name, "a", claim)).toBe("acquired");
      await release("s", "a", claim);
      for (const name of names) expect(await owners(name)).toEqual(name === "s" ? [] : ["a"]);
    });

    test("a user's entry with a semaphore's key as its id is no permit", async () => {
      const claim = await fence();
      const entry = { key: "mine", id: "__hedge/semaphore/s", value: "v", leader: "a:1" };
      await append(store().log, [entry]);
      expect(await owners("s")).toEqual([]);
      expect(await acquire("s", "a", claim)).toBe("acquired");
    });

    test("rows have the Go system's layout", async () => {
      const claim = await fence();
      const detached = { ...permit("10.0.0.7:8080"), detached: true, cluster: "prod" };
      await change("s", claim, { limit: 4, acquire: [detached] });
      expect(await other().log.read("__hedge/semaphore/s", -1)).toMatchObject([
        { id: "limit=4", value: "delete-on-empty", leader: "10.0.0.7:8080" },
      ]);
      const [row] = await other().log.read("__caller=10.0.0.7:8080", -1);
      expect(row?.id).toBe("__hedge/semaphore/s");
      expect(JSON.parse(row?.value as string)).toEqual(detached);
      expect((await other().semaphores.read("s")).permits).toEqual([detached]);
    });

    test("a cluster's semaphores are found by the permits that name it", async () => {
      const claim = await fence();
      const of = (owner: string, cluster: string) => ({ ...permit(owner), cluster });
      await change("s", claim, { limit: 3, acquire: [of("a", "prod"), of("b", "prod")] });
      await change("t", claim, { limit: 3, acquire: [of("a", 'pr"od'), permit("b")] });
      await change("u", claim, { acquire: [permit('"cluster":"prod"')] });
      expect(await other().semaphores.namesOf("prod")).toEqual(["s"]);
      expect(await other().semaphores.namesOf('pr"od')).toEqual(["t"]);
      expect(await other().semaphores.namesOf("pro")).toEqual([]);
    });

    test("rows of the Go system are decoded", async () => {
      const claim = await fence();
      const created = { key: "__hedge/semaphore/s", id: "limit=1", value: "a:1", leader: "a:1" };
      // Only the Go system writes such ids.
      await expectCode(append(store().log, [created]), "invalid_argument");
      const row = {
        key: "__caller=10.0.0.9:8080",
        id: "__hedge/semaphore/s",
        value: "10.0.0.9:8080",
        leader: "10.0.0.9:8080",
      };
      await append(store().log, [row]);
      const held = { owner: "10.0.0.9:8080", holder: "10.0.0.9:8080", incarnation: 0, grant: "" };
      expect(await other().semaphores.read("s")).toEqual({
        limit: null,
        permits: [{ ...held, detached: false }],
      });
      expect(await acquire("s", "a", claim)).toBe("full");
      await change("s", claim, { release: [{ owner: held.owner, grant: "" }] });
      expect(await owners("s")).toEqual([]);
    });

    test("nothing is written with a token other than the lock's", async () => {
      const claim = await fence();
      await acquire("s", "a", claim, 2);
      const stale = { ...claim, token: claim.token - 1 };
      await expectCode(acquire("s", "b", stale, 2), "fenced");
      await expectCode(release("s", "a", stale), "fenced");
      expect(await owners("s")).toEqual(["a"]);
      // Control: without a fence the token is not checked.
      expect(await change("s", null, { limit: 2, acquire: [permit("b")] })).toEqual(["acquired"]);
    });
  });
}
