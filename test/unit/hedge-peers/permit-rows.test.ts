import { expect, test } from "bun:test";
import { sharedPermitRows } from "../../../src/hedge-peers/permit-rows.ts";
import { MAX_NAME_BYTES } from "../../../src/limits.ts";
import type { Permit, PermitChange } from "../../../src/store/ports.ts";
import { useWorld } from "../../contract/world.ts";
import { memoryWorld } from "../../contract/worlds.ts";

const { store } = useWorld(memoryWorld);

function permit(owner: string, holder = "a:1", grant = "g"): Permit {
  return { owner, holder, grant, incarnation: 1, detached: true };
}

function openRows() {
  const rows = sharedPermitRows(store().semaphores);
  const change = (what: Partial<PermitChange>) =>
    rows.change([{ semaphore: "s", limit: 9, release: [], acquire: [], ...what }], null);
  const stored = async () => (await store().semaphores.read("s")).permits.map(({ owner }) => owner);
  return { change, stored, read: async () => (await rows.read("s")).permits };
}

test.each([
  ["a:1", "a:1"],
  ["worker", "a:1=worker"],
  ["a:1=b", "a:1=a:1=b"],
  ["it's\\%27\n", "a:1=it%27s%5c%2527%0a"],
  ["x".repeat(MAX_NAME_BYTES), "x".repeat(MAX_NAME_BYTES)],
])(
  "an owner's permit is stored for Go's ping, read back and released: %#",
  async (owner, inKey) => {
    const { change, read, stored } = openRows();
    await change({ acquire: [permit(owner)] });
    expect(await stored()).toEqual([inKey]);
    expect(await read()).toEqual([permit(owner)]);
    await change({ release: [{ owner, grant: "another" }] });
    expect(await stored()).toEqual([inKey]);
    await change({ release: [{ owner, grant: "g" }] });
    expect(await stored()).toEqual([]);
  },
);

test("the release of a permit that was read misses it after a move to another node", async () => {
  const { change, read, stored } = openRows();
  await change({ acquire: [permit("client")] });
  const before = await read();
  await change({ release: await read(), acquire: [permit("client", "b:1")] });
  await change({ release: before });
  expect(await stored()).toEqual(["b:1=client"]);
});

test("two rows of one owner are two permits", async () => {
  const { change, read } = openRows();
  await change({ acquire: [permit("client"), permit("client", "b:1", "h")] });
  expect((await read()).map(({ owner }) => owner)).toEqual(["client", "b:1=client"]);
});
