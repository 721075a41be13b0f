import { expect, test } from "bun:test";
import { ClientMemory } from "../../../src/concurrency/client-memory.ts";
import { type Branch, FanOut } from "../../../src/messaging/stream-fan-out.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { ManualClock } from "../../kit/manual-clock.ts";

type Message = Uint8Array | string;

/** Yields messages from one buffer, and overwrites the buffer after each message. */
function* reusing(lengths: readonly number[], make: (length: number) => Uint8Array) {
  const buffer = make(Math.max(...lengths));
  for (const [i, length] of lengths.entries()) {
    buffer.fill(i + 1, 0, length);
    yield buffer.subarray(0, length);
    buffer.fill(0xee);
  }
}

function fanOut(input: Iterable<Message>, branches: number) {
  const clock = new ManualClock();
  return new FanOut({ clock, input, branches, stallMs: 1_000, onStalled() {} }).branches;
}

/** Returns the number of unchanged messages. With `late`, checks them only after that promise. */
async function check(branch: Branch, late: Promise<unknown> | null): Promise<number> {
  const all: Message[] = [];
  for await (const message of branch) {
    if (late === null) expect([...new Set<unknown>(message)]).toEqual([all.length + 1]);
    all.push(message);
  }
  await late;
  for (const [i, message] of all.entries()) expect([...new Set<unknown>(message)]).toEqual([i + 1]);
  return all.length;
}

test("a source may reuse its buffer while some branches are behind or send without a copy", async () => {
  const lengths = [10, 300_000, 1, 200_000, 50];
  for (const make of [(length: number) => new Uint8Array(length), Buffer.alloc]) {
    const [fast, slow] = fanOut(reusing(lengths, make), 2) as [Branch, Branch];
    const first = check(fast, null);
    const second = check(slow, first);
    expect(await first).toBe(lengths.length);
    expect(await second).toBe(lengths.length);
  }
});

test("each branch gets text unchanged and in order", async () => {
  const texts = ["one", "", "three"];
  const branches = fanOut(texts, 3);
  for (const all of await Promise.all(branches.map((branch) => Array.fromAsync(branch)))) {
    expect(all).toEqual(texts);
  }
});

test("a branch that takes a message makes room for the others, and is ended if it then stops", async () => {
  const clock = new ManualClock();
  const stalled: number[] = [];
  const input = Array.from({ length: 1_000 }, (_, i) => String(i));
  const onStalled = (branch: number) => void stalled.push(branch);
  const { branches } = new FanOut({ clock, input, branches: 2, stallMs: 1_000, onStalled });
  const [fast, slow] = branches as [Branch, Branch];
  let taken = 0;
  void (async () => {
    for await (const _ of fast) taken++;
  })();
  await Bun.sleep(10);
  const lead = taken;
  expect(lead).toBeGreaterThan(0);
  expect(lead).toBeLessThan(input.length);
  expect((await slow.next()).value).toBe("0");
  await Bun.sleep(10);
  expect(taken).toBe(lead + 1);
  clock.pass(1_000);
  await Bun.sleep(10);
  expect(stalled).toEqual([1]);
  expect(taken).toBe(input.length);
});

/** An endless input with a branch that reads, and one that does not. The stage has 1.9 MiB, and is ample below half of that. */
function besideSlowBranch(messageBytes: number) {
  const clock = new ManualClock();
  const memory = new ClientMemory(clock, silentLogger, { containerBytes: 1, spillBytes: 0 });
  const pool = memory.senders.outgoing;
  const seen = { taken: 0, stalled: [] as number[] };
  function* input() {
    for (;;) yield new Uint8Array(messageBytes);
  }
  const onStalled = (branch: number) => void seen.stalled.push(branch);
  const options = { clock, pool, input: input(), branches: 2, stallMs: 1_000, onStalled };
  const [fast, slow] = new FanOut(options).branches as [Branch, Branch];
  void (async () => {
    for await (const _ of fast) if (++seen.taken === 1_000) break;
  })();
  return { clock, memory, pool, seen, slow };
}

test("the messages that wait for a slow branch count in the pool, until it takes them or leaves", async () => {
  const { memory, seen, slow } = besideSlowBranch(1_000);
  await Bun.sleep(0);
  expect([seen.taken, memory.used.bulk]).toEqual([256, 256_000]);
  await slow.next();
  await Bun.sleep(0);
  expect([seen.taken, memory.used.bulk]).toEqual([257, 256_000]);
  await slow.return();
  await Bun.sleep(0);
  expect(memory.used.bulk).toBe(0);
});

test("while the pool is short, the lead is one batch, and a branch is not ended once the pool is ample again", async () => {
  const { clock, memory, pool, seen } = besideSlowBranch(1_000);
  pool.streams = 1_000;
  pool.change(memory.limit);
  await Bun.sleep(0);
  expect(seen.taken).toBe(Math.ceil(pool.batchBytes / 1_000));
  pool.change(-memory.limit);
  clock.pass(1_000);
  await Bun.sleep(0);
  expect(seen).toEqual({ taken: 256, stalled: [] });
});

test("a branch is not ended while its reader waits for memory, and then gets its whole time", async () => {
  const { clock, seen, slow } = besideSlowBranch(1);
  await Bun.sleep(0);
  slow.setWaitsForMemory(true);
  clock.pass(5_500);
  slow.setWaitsForMemory(false);
  clock.pass(999);
  expect(seen.stalled).toEqual([]);
  clock.pass(1);
  expect(seen.stalled).toEqual([1]);
});
