import { expect, test } from "bun:test";
import { Code, ConnectError } from "@connectrpc/connect";
import { Dismissal } from "../../../src/http/dismissal.ts";
import { StreamTerminator } from "../../../src/http/stream-terminator.ts";
import { changingTokens } from "../../kit/http/changing-tokens.ts";

const WATCH = "/hedgerow.v1.HedgerowService/WatchLog";
const STREAM = "/hedgerow.v1.HedgerowService/StreamToLeader";
const HEALTH = "/grpc.health.v1.Health/Watch";

const call = (path: string, token: string) => ({ path, authorization: `Bearer ${token}` });
const codeOf = ({ reason }: AbortSignal) =>
  reason instanceof ConnectError ? reason.code : undefined;

test("a stream ends only when its token loses the necessary permission", () => {
  const { tokens, list } = changingTokens();
  const ends = new StreamTerminator(tokens);
  const [watch, stream, health] = [WATCH, STREAM, HEALTH].map((path) =>
    ends.signalFor(call(path, "a")),
  );
  expect(ends.signalFor(call(WATCH, "a"))).toBe(watch as AbortSignal);
  const b = { token: "b", permission: "read" } as const;
  list([{ token: "a", permission: "write" }, b]);
  const other = ends.signalFor(call(WATCH, "b"));
  expect([watch, stream, health].map((signal) => signal?.aborted)).toEqual([false, false, false]);
  list([{ token: "a", permission: "read" }, b]);
  expect(codeOf(stream as AbortSignal)).toBe(Code.PermissionDenied);
  expect(watch?.aborted).toBe(false);
  list([b]);
  expect(codeOf(watch as AbortSignal)).toBe(Code.Unauthenticated);
  expect([other.aborted, health?.aborted]).toEqual([false, false]);
  list([{ token: "a", permission: "write" }, b]);
  expect(ends.signalFor(call(WATCH, "a")).aborted).toBe(false); // the token is valid again
});

test("at a stop all streams end, and token changes are no longer followed", () => {
  const { tokens, followers } = changingTokens();
  for (const asked of [tokens, null]) {
    const ends = new StreamTerminator(asked);
    const watch = ends.signalFor(call(WATCH, "a"));
    ends.stop();
    expect(codeOf(watch)).toBe(Code.Unavailable);
    expect(codeOf(ends.signalFor(call(STREAM, "a")))).toBe(Code.Unavailable);
  }
  expect(followers.size).toBe(0);
});

test("a dismissal spares only the streams of live attachments, even if others have the same token", () => {
  for (const tokens of [changingTokens().tokens, null]) {
    const dismissal = new Dismissal((id) => id === "live");
    const ends = new StreamTerminator(tokens, dismissal);
    const open = () => ["live", "ended", null].map((id) => ends.signalFor(call(STREAM, "a"), id));
    const before = open();
    dismissal.begin();
    const after = open();
    for (const signals of [before, after])
      expect(signals.map(({ aborted }) => aborted)).toEqual([false, true, true]);
    ends.stop();
    expect([...before, ...after].map(codeOf)).toEqual(Array(6).fill(Code.Unavailable));
  }
});
