import { describe, expect, test } from "bun:test";
import type { ConnectionOptions } from "../../../../src/store/spanner/connection.ts";
import { Grpc } from "../../../../src/store/spanner/errors.ts";
import { expectCode } from "../../../kit/errors.ts";
import { COMMIT_MICROS, FakeSpanner, FakeWorld, outcome } from "./fake.ts";

const State = { IDLE: 0, CONNECTING: 1, READY: 2, TRANSIENT_FAILURE: 3 };

/** A world whose test sets the state of the connection. */
class ConnectingWorld extends FakeWorld {
  #state = State.IDLE;
  #heard: (() => void)[] = [];

  constructor(options: Partial<ConnectionOptions> = {}) {
    super(options);
    Object.assign(this.spanner.channel, {
      getConnectivityState: () => this.#state,
      watchConnectivityState: (_state: number, wallMs: number, hear: () => void) => {
        this.#heard.push(hear);
        this.clock.schedule(wallMs - this.clock.wallMicros() / 1_000, hear);
      },
    });
  }

  become(state: number): void {
    this.#state = state;
    for (const hear of this.#heard.splice(0)) hear();
  }
}

describe("a connection", () => {
  test("delays the first call until it exists, at most for the call's timeout", async () => {
    const world = new ConnectingWorld();
    const asking = world.query({ timeoutMs: 5_000 });
    await world.pass(1_000);
    world.become(State.CONNECTING);
    await world.pass(3_000);
    expect(world.spanner.calls).toEqual([]);
    world.become(State.READY);
    expect(await outcome(asking)).toBe(1);
    const late = new ConnectingWorld();
    const failing = expectCode(late.query({ timeoutMs: 5_000 }), "unavailable");
    await late.pass(5_000);
    await failing;
    expect(late.spanner.calls).toEqual([]);
  });

  test("that was lost delays a call for 1 s at most, which then did nothing", async () => {
    for (const call of ["query", "write", "transact"] as const) {
      const world = new ConnectingWorld();
      world.become(State.READY);
      await world.query();
      const { length } = world.spanner.calls;
      world.become(State.CONNECTING);
      const failing = world[call]().catch(({ code }) => code);
      await world.pass(990);
      expect(await outcome(failing)).toBe("pending");
      await world.pass(10);
      expect(await outcome(failing)).toBe("unavailable");
      expect(world.spanner.calls.length).toBe(length);
      // The failed call has returned its session.
      world.become(State.READY);
      await world.query();
      expect(world.spanner.of("createSession").length).toBe(1);
    }
  });

  test("that is lost between a read and its commit ends the call after 1 s, and the commit is never sent", async () => {
    const world = new ConnectingWorld();
    world.become(State.READY);
    world.spanner.next("read", "silence");
    const failing = expectCode(world.transact(), "unavailable");
    await world.pass(10);
    world.become(State.CONNECTING);
    world.spanner.last("read").answer();
    await world.pass(1_000);
    await failing;
    world.become(State.READY);
    await world.pass(5_000);
    expect(world.spanner.of("commit")).toEqual([]);
    expect(world.spanner.of("rollback").length).toBe(1);
  });

  test("that is lost after a commit without a response leaves its outcome unknown", async () => {
    for (const returnsAfter of [1_500, 5_000]) {
      const world = new ConnectingWorld();
      world.become(State.READY);
      world.spanner.next("commit", "silence");
      const ended = world.transact({ timeoutMs: 3_000 }).catch(({ code }) => code);
      await world.pass(10);
      world.become(State.CONNECTING);
      world.spanner.last("commit").fail(Grpc.UNAVAILABLE);
      await world.pass(returnsAfter);
      world.become(State.READY);
      await world.pass(500);
      expect(await outcome(ended)).toBe(returnsAfter < 3_000 ? COMMIT_MICROS : "outcome_unknown");
    }
  });

  test("that is replaced between a read and its commit does not end the transaction", async () => {
    const next = new FakeSpanner();
    const world = new ConnectingWorld({ another: async () => next.client });
    world.become(State.READY);
    await Promise.all([world.query(), world.query()]);
    world.spanner.next("read", "silence");
    const written = world.transact();
    await world.pass(1_500);
    expect(await outcome(world.query())).toBe(1);
    expect(world.spanner.closed).toBe(false);
    world.spanner.last("read").answer();
    expect(await outcome(written)).toBe(COMMIT_MICROS);
    expect(world.spanner.closed).toBe(true);
    expect(world.spanner.of("commit")).toEqual([]);
    const [read, commit] = [world.spanner.last("read"), next.last("commit")];
    expect(commit.request.session).toBe(read.request.session);
    expect(next.of("commit").length).toBe(1);
  });

  test("that is never established is replaced by the next call, and closed", async () => {
    const next = new FakeSpanner();
    const world = new ConnectingWorld({ another: async () => next.client });
    for (const timeoutMs of [1_000, 500]) {
      const failing = expectCode(world.query({ timeoutMs }), "unavailable");
      await world.pass(timeoutMs);
      await failing;
    }
    expect(await outcome(world.query())).toBe(1);
    expect(next.of("executeSql").length).toBe(1);
    expect(world.spanner.closed).toBe(true);
  });

  test("that stays failed is replaced, since gRPC's next attempt may be silent", async () => {
    const next = new FakeSpanner();
    const world = new ConnectingWorld({ another: async () => next.client });
    world.become(State.TRANSIENT_FAILURE);
    world.spanner.onCall = () => ({ code: Grpc.UNAVAILABLE });
    const failing = expectCode(world.query(), "unavailable");
    await world.pass(1_500);
    await failing;
    expect(await outcome(world.query())).toBe(1);
    expect(world.spanner.closed).toBe(true);
  });

  test("that is ready stays if Spanner itself responds with UNAVAILABLE", async () => {
    const world = new ConnectingWorld({ another: async () => new FakeSpanner().client });
    world.become(State.READY);
    world.spanner.onCall = () => ({ code: Grpc.UNAVAILABLE });
    for (let i = 0; i < 3; i++) {
      const failing = expectCode(world.query(), "unavailable");
      await world.pass(1_500);
      await failing;
    }
    expect(world.spanner.closed).toBe(false);
  });

  test("that has failed does not delay a call, which then reports the reason", async () => {
    const world = new ConnectingWorld();
    world.become(State.TRANSIENT_FAILURE);
    expect(await outcome(world.query())).toBe(1);
  });
});
