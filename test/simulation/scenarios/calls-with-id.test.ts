// Calls with an id on simulated nodes.
import { expect, setDefaultTimeout, test } from "bun:test";
import type { SendToOwnerOptions } from "../../../src/api/messages.ts";
import { HedgerowError, Rejected } from "../../../src/errors.ts";
import { OwnerService } from "../../../src/gen/hedgerow/v1/owners_pb.ts";
import { CALL_ROWS } from "../../../src/keys/read/prefix-rules.ts";
import { textOf } from "../../../src/portable/messages/message-data.ts";
import type { PeerRoute } from "../../../src/rpc/port.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { KEY, StepStory } from "./step-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const { deliverOnce } = OwnerService.method;

class IdStory extends StepStory {
  /** The reply, or the error. */
  call(message: string, options: SendToOwnerOptions, key = KEY): string | HedgerowError {
    const { value, error } = this.outcome(
      this.client.core.owners.messages.send(key, message, options),
    );
    return error ?? textOf(value as Uint8Array);
  }

  /** Puts `handle` before the owner's handler of calls with an id. */
  intercept(handle: (serve: () => Promise<unknown>) => Promise<unknown>): void {
    const { address, machine, core } = this.owner;
    const routes = core.routes.flatMap((route): PeerRoute[] => {
      if (route.method !== deliverOnce) return [route];
      return [
        {
          ...route,
          handle: (...given) =>
            handle(() => route.handle(...given)) as ReturnType<PeerRoute["handle"]>,
        },
      ];
    });
    this.cluster.network.listen(address, machine, routes, core.streamRoutes);
  }

  /** Number of rows of results, with tombstones. */
  get records(): number {
    const log = this.cluster.database.connect().log;
    const keys = this.value(Promise.resolve(log?.keys({ from: CALL_ROWS }, 100))) ?? [];
    return keys.filter(({ key }) => key.startsWith(CALL_ROWS)).length;
  }
}

const lost = () => new HedgerowError("outcome_unknown", "the response was lost");

test("a repetition gets the first reply without a step, also at once, at the next owner, and after a deletion", () => {
  const story = new IdStory({ nodes: 3 });
  const { messages } = story.client.core.owners;
  const replies = story.value(
    Promise.all([1, 2, 3].map(() => messages.send(KEY, "move", { id: "a" }))),
  );
  expect([replies.map(textOf), story.send("move")]).toEqual([["1", "1", "1"], "2"]);
  story.cluster.crash(story.owner);
  expect([story.call("move", { id: "a" }), story.game?.moves]).toEqual(["1", 2]);
  story.send("delete");
  expect([story.call("move", { id: "a" }), story.game, story.handlers.seen]).toEqual([
    "1",
    null,
    [0, 1, 2],
  ]);
});

test("an id belongs to its key, and with another message it is a conflict", () => {
  const story = new IdStory();
  story.call("move", { id: "a" });
  expect(story.call("move move", { id: "a" }, "games/8")).toBe("2");
  expect(story.call("move move", { id: "a" })).toMatchObject({ code: "conflict" });
  expect(story.game?.moves).toBe(1);
});

test("rejections and unchanged steps are recorded, but no failure, invalid call or large reply", () => {
  const story = new IdStory();
  const rejected = { code: "rejected", rejection: { code: "no", text: "0" } };
  const calls = () => [story.call("read", { id: "read" }), story.call("reject", { id: "reject" })];
  expect(calls()).toMatchObject(["0", rejected]);
  story.send("move");
  expect(calls()).toMatchObject(["0", rejected]);

  for (const thrown of [new Error("broken"), new Rejected("hedgerow.unknown_method")]) {
    story.handlers.beforeMessage = () => Promise.reject(thrown);
    expect(story.call("move", { id: "later" })).toBeInstanceOf(HedgerowError);
  }
  story.handlers.beforeMessage = () => {};
  expect(story.call("move reply:65537", { id: "later" })).toMatchObject({ code: "too_large" });
  expect(story.call("move reply:65536", { id: "later" })).toHaveLength(65_536);
  expect(story.game?.moves).toBe(2);
});

test("an id is forgotten after its time, and its row is erased", () => {
  const story = new IdStory({ nodes: 1, leaseMs: 30_000 });
  const call = () => story.call("move", { id: "a", idTtl: "1m" });
  call();
  story.pass(55_000);
  expect([call(), story.records]).toEqual(["1", 1]);
  story.pass(15_000);
  expect(call()).toBe("2");
  story.pass(3_900_000);
  expect(story.records).toBe(0);
});

test("the sender's node retries an unknown outcome once, and only a recorded result settles it", () => {
  const story = new IdStory();
  let errors = [lost()];
  let deliveries = 0;
  story.intercept(async (serve) => {
    deliveries++;
    const error = errors.shift();
    if (error === undefined) return await serve();
    await Promise.allSettled([serve()]);
    throw error;
  });
  expect([story.call("move", { id: "a" }), deliveries]).toEqual(["1", 2]);
  errors = [lost()];
  expect(story.call("reject", { id: "b" })).toMatchObject({ code: "rejected" });
  for (const second of [lost(), new HedgerowError("no_handler", "none")]) {
    [errors, deliveries] = [[lost(), second], 0];
    expect([story.call("move", { id: "c" }), deliveries]).toMatchObject([
      { code: "outcome_unknown" },
      2,
    ]);
  }
  expect([story.call("move", { id: "c" }), story.game?.moves]).toEqual(["2", 2]);
});

test.each([
  ["the response is lost after the id's ttl", 5_000, 0],
  ["the retry must wait for its key beyond the id's ttl", 0, 5_000],
])("if %s, the call takes effect once, and its outcome is unknown", (_, lostAfterMs, busyMs) => {
  const story = new IdStory({ leaseMs: 30_000 });
  let deliveries = 0;
  story.intercept(async (serve) => {
    if (++deliveries > 1) return await serve();
    await serve();
    story.handlers.beforeMessage = () => {
      story.handlers.beforeMessage = () => {};
      return story.sleep(busyMs);
    };
    void story.owner.core.owners.messages.send(KEY, "read");
    await story.sleep(lostAfterMs);
    throw lost();
  });
  const outcome = story.call("move", { id: "a", idTtl: "2s" });
  story.pass(10_000);
  expect([story.game?.moves, outcome]).toMatchObject([
    1,
    { code: "outcome_unknown", message: expect.stringContaining("its id may expire") },
  ]);
});

test("a key without a state and invalid options refuse the call, with no effect", () => {
  const story = new IdStory();
  const refused = [
    story.call("move", { id: "a" }, "other"),
    story.call("move", { id: "" }),
    story.call("move", { idTtl: 5_000 }),
    story.call("move", { id: "a", idTtl: 5 }),
  ];
  expect(refused).toMatchObject(Array(4).fill({ code: "invalid_argument" }));
  expect(story.call("move", { id: "a".repeat(257) })).toMatchObject({ code: "too_large" });
  expect(story.handlers.seen).toEqual([]);
});
