import { describe, expect, test } from "bun:test";
import { expectCode } from "../kit/errors.ts";
import { type MakeWorld, takeFence, useWorld } from "./world.ts";

export function settingsContract(makeWorld: MakeWorld): void {
  describe("settings", () => {
    const { store, other } = useWorld(makeWorld);

    test("a setting is created once, and changed only from its current value", async () => {
      const { settings } = store();
      expect(await settings.read("lease/demo")).toBeNull();
      expect(await settings.change("lease/demo", "5000", "9000")).toBeNull();
      expect(await settings.change("lease/demo", null, "5000")).toBe("5000");
      expect(await other().settings.change("lease/demo", null, "9000")).toBe("5000");
      expect(await other().settings.change("lease/demo", "4000", "9000")).toBe("5000");
      expect(await other().settings.change("lease/demo", "5000", "9000")).toBe("9000");
      expect(await settings.read("lease/demo")).toBe("9000");
      expect(await settings.read("lease/demo2")).toBeNull();
    });

    test("a setting's name may contain the longest lock name", async () => {
      const name = `lease/${"n".repeat(1024)}`;
      expect(await store().settings.change(name, null, "5000")).toBe("5000");
      expect(await other().settings.read(name)).toBe("5000");
    });

    test("settings are listed by prefix, by the rest of their names", async () => {
      for (const name of ["kind", "kind/a", "kind/ü/%_1", "kind0", "kinds/b"])
        await store().settings.change(name, null, `of ${name}`);
      expect(Object.fromEntries(await other().settings.list("kind/"))).toEqual({
        a: "of kind/a",
        "ü/%_1": "of kind/ü/%_1",
      });
      expect((await other().settings.list("none/")).size).toBe(0);
    });

    test("an empty name and a value over the limit are rejected", async () => {
      await expectCode(store().settings.change("", null, "x"), "invalid_argument");
      await expectCode(store().settings.change("x", null, "v".repeat(1025)), "too_large");
    });

    test("locks are listed by prefix, without settings", async () => {
      const names = ["zoo", "app", "app/b", "app/a"];
      const fences = await Promise.all(names.map((name) => takeFence(store(), name)));
      await store().settings.change("app/setting", null, "x");
      const all = await other().lock.list("");
      expect(all.map(({ name }) => name)).toEqual(["app", "app/a", "app/b", "zoo"]);
      const some = await other().lock.list("app/");
      expect(some.map(({ name, row }) => ({ name, token: row.token }))).toEqual([
        fences[3],
        fences[2],
      ] as never);
      expect(some[0]?.row.writer).toBe("10.0.0.1:8080");
      expect(some[0]?.row.ageMs).toBeGreaterThanOrEqual(0);
      expect(await store().lock.list("app/c")).toEqual([]);
    });

    test("connections to one database have the same identity, and another database has another one", async () => {
      const identity = await store().identity();
      expect(await other().identity()).toBe(identity);
      await using elsewhere = await makeWorld();
      const foreign = await elsewhere.connect({ log: false });
      expect(await foreign.identity()).not.toBe(identity);
      await foreign.close();
      expect(identity).not.toBe("");
    });
  });
}
