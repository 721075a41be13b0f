import { expect, test } from "bun:test";
import { type Branch, FanOut } from "../../../src/messaging/stream-fan-out.ts";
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
