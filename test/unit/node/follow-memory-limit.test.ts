import { expect, spyOn, test } from "bun:test";
import * as fs from "node:fs";
import { ClientMemory } from "../../../src/concurrency/client-memory.ts";
import { followMemoryLimit } from "../../../src/node/follow-memory-limit.ts";
import { ManualClock } from "../../kit/manual-clock.ts";
import { RecordingLogger } from "../../kit/rpc/nodes.ts";

const MIB = 2 ** 20;

/** A node that has started with 1 GiB, of which spill stores have 400 MiB. */
function followingNode() {
  const [clock, logger] = [new ManualClock(), new RecordingLogger()];
  const containerBytes = 1024 * MIB;
  const memory = new ClientMemory(clock, logger, { containerBytes, spillBytes: 400 * MIB });
  followMemoryLimit(memory, containerBytes, clock, logger);
  /** Runs the next poll, which finds this limit in MiB, or this error of the system. */
  const poll = async (found: number | string): Promise<void> => {
    const read = (path: string): string => {
      if (typeof found === "number" && path === "/sys/fs/cgroup/memory.max")
        return `${found * MIB}`;
      const code = typeof found === "number" ? "ENOENT" : found;
      throw Object.assign(new Error(code), { code });
    };
    const spy = spyOn(fs, "readFileSync").mockImplementation(read as never);
    clock.pass(5_000);
    spy.mockRestore();
    await Bun.sleep(0);
  };
  const count = (text: string) => logger.lines.filter((line) => line.includes(text)).length;
  return { memory, poll, count };
}

test("if the limit cannot be read for lack of descriptors, the budget stays", async () => {
  const { memory, poll, count } = followingNode();
  const { limit } = memory;
  await poll("EMFILE");
  expect([memory.limit, count("the budget stays")]).toEqual([limit, 1]);
  await poll("ENOENT");
  expect(memory.limit).toBe(Infinity);
});

test("if a pod shrinks below what its spill stores need, the node warns once", async () => {
  const { poll, count } = followingNode();
  await poll(768);
  expect([count("has changed"), count("too low for the spill stores")]).toEqual([1, 0]);
  await poll(512);
  await poll(512);
  expect(count("too low for the spill stores")).toBe(1);
});
