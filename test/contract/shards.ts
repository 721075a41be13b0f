import { describe, expect, test } from "bun:test";
import { ShardRowNames } from "../../src/store/shard-rows.ts";
import { commitOf } from "../kit/append.ts";
import { entry, type MakeWorld, useWorld } from "./world.ts";

const info = (name: string) => `{"address":"${name}"}`;
const session = (id: string) => ({ id, info: info(id) });

export function shardsContract(makeWorld: MakeWorld): void {
  describe("shards", () => {
    const { store, other } = useWorld(makeWorld);
    /** Opens a session of one cluster on each connection. */
    const openTwo = async () => {
      const [a, b] = [store().shards("app"), other().shards("app")];
      await a.open({ id: "a", info: info("a") }, null);
      await b.open({ id: "b", info: info("b") }, null);
      return { a, b };
    };
    const never = (...shards: number[]) => shards.map((shard) => ({ shard, token: 0 }));

    test("a session can be renewed until it is ended, closed or replaced", async () => {
      const { a, b } = await openTwo();
      const sessions = (await a.heartbeat(session("a"))) ?? [];
      expect(
        sessions.map(({ id, info }) => ({ id, info })).toSorted((x, y) => (x.id < y.id ? -1 : 1)),
      ).toEqual([
        { id: "a", info: info("a") },
        { id: "b", info: info("b") },
      ]);
      const seen = (await a.heartbeat(session("a")))?.filter(({ id }) => id === "b") ?? [];
      expect(seen).toEqual(sessions.filter(({ id }) => id === "b"));
      await b.heartbeat({ id: "b", info: "changed" });
      const renewed = await a.heartbeat(session("a"));
      expect(renewed?.map((row) => row.info).toSorted()).toEqual(["changed", info("a")].toSorted());
      await a.end(seen);
      expect(await b.heartbeat(session("b"))).toHaveLength(2);
      await a.end((await a.heartbeat(session("a")))?.filter(({ id }) => id === "b") ?? []);
      expect(await b.heartbeat(session("b"))).toBeNull();
      expect(await b.heartbeat(session("never"))).toBeNull();
      await b.open({ id: "b2", info: info("b") }, "a");
      expect(await a.heartbeat(session("a"))).toBeNull();
      await b.close("b2");
      expect(await b.heartbeat(session("b2"))).toBeNull();
    });

    test("a shard is taken once, with a token that rises with each take", async () => {
      const { a, b } = await openTwo();
      const [first] = await a.take("a", never(1, 2));
      expect(first?.token).toBeGreaterThan(0);
      expect(await b.take("b", never(1, 3))).toMatchObject([{ shard: 3 }]);
      expect(await b.take("b", [first as never])).toEqual([]);
      const rows = await b.read([1, 3, 9]);
      expect(rows).toMatchObject([
        { shard: 1, token: first?.token, holder: { id: "a", info: info("a") } },
        { shard: 3, holder: { id: "b" } },
        { shard: 9, token: 0, holder: null },
      ]);
      // After a lost reply a session takes its own shard again.
      const [again] = await a.take("a", [first as never]);
      expect(again?.token).toBeGreaterThan(first?.token as number);
      await a.release([first as never]);
      expect((await b.read([1]))[0]?.holder?.id).toBe("a");
      await a.release([again as never]);
      expect((await b.read([1]))[0]).toEqual({ shard: 1, token: again?.token ?? 0, holder: null });
      const [next] = await b.take("b", [again as never]);
      expect(next?.token).toBeGreaterThan(again?.token as number);
    });

    test("the end of a session frees its shards, and the session can take no more", async () => {
      const { a, b } = await openTwo();
      const taken = await a.take("a", never(0, 1, 2));
      await a.close("a");
      expect((await b.read([0, 1, 2])).map(({ holder }) => holder)).toEqual([null, null, null]);
      expect(await a.take("a", taken)).toEqual([]);
      expect(await b.take("b", taken)).toHaveLength(3);
    });

    test("many shards are taken and released in one call", async () => {
      const { a } = await openTwo();
      const all = never(...Array.from({ length: 1_021 }, (_, shard) => shard));
      const taken = await a.take("a", all);
      expect(taken).toHaveLength(1_021);
      await a.release(taken);
      const rows = await a.read(all.map(({ shard }) => shard));
      expect(rows.filter(({ holder }) => holder === null)).toHaveLength(1_021);
    });

    test("the token of a key's shard fences writes", async () => {
      const { a, b } = await openTwo();
      const [held] = await a.take("a", never(7));
      const fence = { name: new ShardRowNames("app").shard(7), token: held?.token ?? 0 };
      const put = (id: string) =>
        store().log.commit(commitOf([entry("k", id, "v")], { fences: [fence] }), null);
      expect(await put("1")).toMatchObject({ kind: "committed" });
      await a.close("a");
      await b.take("b", [held as never]);
      expect(await put("2")).toEqual({ kind: "refused" });
    });

    test("sessions and shards of different clusters are separate", async () => {
      const { a } = await openTwo();
      await a.take("a", never(1));
      for (const name of ["ap", "app/a", "app%2Fa", "app~"]) {
        const foreign = other().shards(name);
        await foreign.open({ id: "a", info: info("x") }, null);
        expect(await foreign.heartbeat(session("a"))).toHaveLength(1);
        expect(await foreign.take("a", never(1))).toHaveLength(1);
      }
      expect(await a.heartbeat(session("a"))).toHaveLength(2);
      expect((await a.read([1]))[0]?.holder?.info).toBe(info("a"));
    });
  });
}
