import { describe, expect, test } from "bun:test";
import { Grpc } from "../../../../src/store/spanner/errors.ts";
import { expectCode } from "../../../kit/errors.ts";
import { type Call, FakeSpanner, FakeWorld, outcome, settled } from "./fake.ts";

const SILENT_MS = 1_500;
type OnCall = FakeSpanner["onCall"];

/** A world that can replace its client. */
class ReplacingWorld extends FakeWorld {
  readonly made: FakeSpanner[];
  /** Reaction to calls on later clients. */
  onCall: OnCall = () => undefined;
  /** Delays the creation of the next client. */
  making: Promise<void> = Promise.resolve();

  constructor() {
    const made: FakeSpanner[] = [];
    super({
      another: async (former) => {
        expect(former).toBe(this.made.at(-1)?.client as never);
        await this.making;
        const next = new FakeSpanner(this.clock);
        next.onCall = (call) => this.onCall(call);
        this.made.push(next);
        return next.client;
      },
    });
    this.made = made;
    made.push(this.spanner);
  }

  /** Makes a call that gets no response before its deadline. */
  async unanswered(timeoutMs: number): Promise<void> {
    const failing = expectCode(this.query({ timeoutMs }), "unavailable");
    await this.pass(timeoutMs);
    await failing;
  }
}

const silent = () => "silence" as const;
/** Responds only to the creation of sessions. */
const mute = ({ method }: Call) => (method === "createSession" ? undefined : silent());

/** Creates a world with two sessions, whose calls get no responses. */
async function muted(): Promise<ReplacingWorld> {
  const world = new ReplacingWorld();
  await Promise.all([world.query(), world.query()]);
  world.spanner.onCall = mute;
  world.onCall = mute;
  return world;
}

describe("a client without any response", () => {
  test("is replaced by the next call after 1.5 s", async () => {
    const world = await muted();
    await world.unanswered(SILENT_MS - 10);
    await world.unanswered(10);
    expect(world.made.length).toBe(1);
    world.onCall = () => undefined;
    expect(await outcome(world.query())).toBe(1);
    expect(world.made.length).toBe(2);
    expect(world.made[1]?.of("executeSql").length).toBe(1);
  });

  test("is replaced with growing pauses, up to 30 s, until one responds", async () => {
    const world = await muted();
    const replacedAt: number[] = [];
    for (let ms = 0, made = 1; ms <= 100_000; ms += 500) {
      await world.unanswered(500);
      if (world.made.length > made) replacedAt.push(ms);
      made = world.made.length;
    }
    expect(replacedAt).toEqual([1_500, 4_500, 10_500, 22_500, 46_500, 76_500]);
    const last = world.made.at(-1) as FakeSpanner;
    last.onCall = () => undefined;
    await world.query();
    last.onCall = mute;
    await world.unanswered(SILENT_MS);
    await world.unanswered(10);
    expect(world.made.at(-2)).toBe(last);
  });

  test("does not count as silent if any call gets a response, even a rejection", async () => {
    const answers = [undefined, { code: Grpc.NOT_FOUND }, { code: Grpc.RESOURCE_EXHAUSTED }];
    for (const answer of answers) {
      const world = await muted();
      await world.unanswered(1_000);
      world.spanner.onCall = () => answer;
      await outcome(world.query());
      world.spanner.onCall = mute;
      await world.unanswered(1_000);
      await world.unanswered(10);
      expect(world.made.length).toBe(1);
    }
    for (const code of [Grpc.DEADLINE_EXCEEDED, Grpc.CANCELLED, null]) {
      const world = await muted();
      await world.unanswered(1_000);
      world.spanner.onCall = () => ({ code });
      await outcome(world.query());
      world.spanner.onCall = mute;
      await world.unanswered(1_000);
      await world.unanswered(10);
      expect(world.made.length).toBe(2);
    }
  });

  test("does not count as silent if its transactions are aborted by others", async () => {
    const world = new ReplacingWorld();
    world.spanner.onCall = ({ method }) =>
      method === "commit" ? { code: Grpc.ABORTED } : undefined;
    const failing = expectCode(world.transact({ timeoutMs: 3_000 }), "unavailable");
    await world.pass(2_000);
    world.spanner.onCall = mute;
    const asking = world.query().catch(() => {}); // never answered
    await settled();
    expect(world.made.length).toBe(1);
    await world.pass(10_000);
    await Promise.all([failing, asking]);
  });

  test("is closed at once, or after its last call, which may still get a response", async () => {
    const idle = await muted();
    await idle.unanswered(SILENT_MS);
    await idle.unanswered(10);
    expect(idle.spanner.closed).toBe(true);

    const busy = await muted();
    const long = busy.query({ timeoutMs: 5_000 });
    await busy.pass(SILENT_MS);
    await busy.unanswered(10);
    expect(busy.made.length).toBe(2);
    expect(busy.spanner.closed).toBe(false);
    busy.spanner.last("executeSql").answer();
    expect(await outcome(long)).toBe(1);
    await settled();
    expect(busy.spanner.closed).toBe(true);
    expect(busy.made[1]?.closed).toBe(false);
  });

  test("counts as silent although its predecessor gets a response", async () => {
    const world = await muted();
    const long = world.query({ timeoutMs: 5_000 });
    await world.pass(SILENT_MS);
    await world.unanswered(1_400);
    world.spanner.last("executeSql").answer();
    expect(await outcome(long)).toBe(1);
    await world.unanswered(1_590);
    await world.unanswered(10);
    expect(world.made.length).toBe(2);
    await world.unanswered(10);
    expect(world.made.length).toBe(3);
  });

  test("does not prevent a rollback, which uses the next client", async () => {
    const world = new ReplacingWorld();
    world.spanner.onCall = ({ method }) =>
      method === "commit" || method === "rollback" ? "silence" : undefined;
    const failing = expectCode(world.transact({ timeoutMs: 100 }), "outcome_unknown");
    await world.pass(100);
    await failing;
    // The first rollback has a deadline of 2 s.
    await world.pass(2_100);
    const [first, next] = world.made.map((spanner) => spanner.of("rollback"));
    expect(first?.length).toBe(1);
    expect(next?.map(({ request }) => request)).toEqual([first?.[0]?.request]);
  });

  test("is replaced once for all waiting calls", async () => {
    const world = await muted();
    await world.unanswered(SILENT_MS);
    const { promise, resolve } = Promise.withResolvers<void>();
    world.making = promise;
    world.onCall = () => undefined;
    const waiting = [world.query(), world.query(), world.query()];
    await expectCode(Promise.all([world.query({ signal: AbortSignal.abort() })]), "canceled");
    await world.pass(100);
    expect(world.made[0]?.of("executeSql").length).toBe(3);
    resolve();
    expect(await Promise.all(waiting)).toEqual([1, 1, 1]);
    expect(world.made.length).toBe(2);
  });

  test("is kept if no other can be created", async () => {
    const world = new FakeWorld();
    world.spanner.onCall = mute;
    const failing = expectCode(world.query({ timeoutMs: 40_000 }), "unavailable");
    await world.pass(40_000);
    await failing;
    world.spanner.onCall = () => undefined;
    expect(await outcome(world.query())).toBe(1);
  });

  test("is not replaced after close", async () => {
    const world = await muted();
    await world.unanswered(SILENT_MS);
    const { promise, resolve } = Promise.withResolvers<void>();
    world.making = promise;
    const waiting = expectCode(world.query(), "stopped");
    await settled();
    world.spanner.onCall = () => undefined;
    const closing = world.connection.close();
    await waiting;
    resolve();
    await closing;
    expect(world.made.map(({ closed }) => closed)).toEqual([true, true]);
    const closed = await muted();
    await closed.unanswered(SILENT_MS);
    closed.spanner.onCall = () => undefined;
    await closed.connection.close();
    await expectCode(closed.query(), "stopped");
    expect(closed.made.length).toBe(1);
  });
});
