import { expect } from "bun:test";
import { create, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { HedgerowError } from "../../src/errors.ts";
import { Deadlines } from "../../src/concurrency/deadlines.ts";
import { type CallFrameSchema, LinkRequestSchema } from "../../src/gen/hedgerow/v1/peer_pb.ts";
import { Call, encodeCallMessage } from "../../src/peers/call.ts";
import { IncomingCalls, OutgoingCalls } from "../../src/peers/link/calls.ts";
import { copyOf, FrameWriter, NO_BYTES } from "../../src/peers/link/frames.ts";
import { Link } from "../../src/peers/link/link.ts";
import { envelope, HEADER_BYTES } from "../../src/rpc/envelopes.ts";
import { pathOf } from "../../src/rpc/server.ts";
import { MethodTraffic } from "../../src/rpc/traffic.ts";
import { ManualClock } from "../kit/manual-clock.ts";
import { deliver, echo, RecordingLogger } from "../kit/rpc/nodes.ts";
import type { Prng } from "../simulation/world/prng.ts";
import { chunksOf, mutate, randomBytes } from "./kit/bytes.ts";
import { expectTypedByPeer } from "./kit/errors.ts";
import { rounds, test } from "./kit/rounds.ts";

const OVER = new HedgerowError("canceled", "the round is over");
const TIMEOUT_MS = 1_000;
const path = pathOf(deliver);

function randomFrame(prng: Prng, id: number): MessageInitShape<typeof CallFrameSchema> {
  const rarely = <T>(value: T): T | undefined => (prng.chance(0.1) ? value : undefined);
  const number = () => prng.pick([0, 1, 2, 70, 2 ** 31, 2 ** 32 - 1]);
  return {
    id: rarely(number()) ?? id,
    method: rarely(number()) ?? 1,
    name: rarely("/other") ?? path,
    timeoutMs: rarely(number()) ?? TIMEOUT_MS,
    message: rarely(randomBytes(prng, 20)) ?? new Uint8Array(),
    cancel: rarely(true) ?? false,
    leaving: rarely(true) ?? false,
    finished: rarely(true) ?? false,
    credit: rarely(number()) ?? 0,
    totalBytes: rarely(number()) ?? 0,
    ...rarely({ error: { code: prng.pick(["conflict", "new code"]), message: "told" } }),
  };
}

/** An envelope with a large part, in the form that is read in pieces. Its head may be damaged. */
function largePart(prng: Prng, id: number): Uint8Array {
  const writer = new FrameWriter();
  const body = new Uint8Array(40_000);
  const totalBytes = prng.pick([1, 20_000, 40_000, 80_000, 2 ** 31]);
  writer.addCall(
    id,
    prng.int(2),
    TIMEOUT_MS,
    { prefix: NO_BYTES, body, length: body.length },
    { totalBytes },
  );
  const bytes = copyOf(writer.take() ?? expect.unreachable());
  if (prng.chance(0.5)) bytes.set(mutate(prng, bytes.subarray(HEADER_BYTES, 40)), HEADER_BYTES);
  return bytes;
}

/** Sends odd and damaged frames, lets all deadlines pass, and ends the link. */
async function sendOddFrames(prng: Prng, link: Link, clock: ManualClock): Promise<void> {
  for (let id = 1; id <= 10; id++) {
    const calls = [randomFrame(prng, id)];
    const valid = toBinary(LinkRequestSchema, create(LinkRequestSchema, { calls }));
    const small = envelope(prng.chance(0.1) ? mutate(prng, valid) : valid);
    const bytes = prng.chance(0.05) ? largePart(prng, id) : small;
    for (const chunk of chunksOf(prng, bytes)) link.receive(chunk);
    await null;
  }
  clock.pass(2 * TIMEOUT_MS);
  link.cut(OVER);
}

function newSide() {
  const clock = new ManualClock();
  const shared = { clock, logger: new RecordingLogger(), peer: "a liar" };
  return { ...shared, deadlines: new Deadlines(clock), maxCallBytes: 1_024 };
}

test("whatever frames a server receives, each call ends once, and no defect is logged", async () => {
  const served = await rounds(300, async (prng) => {
    const side = newSide();
    const traffic = new MethodTraffic();
    const link = new Link({ ...side, routes: new Map() });
    new IncomingCalls(link, { ...side, routes: new Map([[path, { ...echo, traffic }]]) });
    await sendOddFrames(prng, link, side.clock);
    expect([link.idle, traffic.inFlight, side.logger.lines]).toEqual([true, 0, []]);
    return traffic.ok;
  });
  expect(Math.max(...served)).toBeGreaterThan(5);
});

test("whatever frames a caller receives, each call ends with a reply or a typed error", async () => {
  const outcomes = await rounds(300, async (prng) => {
    const side = newSide();
    const link = new Link(side);
    const calls = new OutgoingCalls(link, { ...side, redirect: (call) => call.fail(OVER) });
    calls.start();
    const callee = { address: "a:1", clock: side.clock, lastReplyAt: 0 };
    const target = { desc: deliver, path, isContact: false, traffic: new MethodTraffic() };
    const request = encodeCallMessage(deliver.input, {});
    const ends = Array.from({ length: 12 }, () =>
      new Promise((resolve, reject) => {
        calls.add(new Call(callee, target, request, TIMEOUT_MS, undefined, resolve, reject));
      }).then(
        () => "replied",
        (error: unknown) => expectTypedByPeer(error, "a call"),
      ),
    );
    await sendOddFrames(prng, link, side.clock);
    expect([link.idle, target.traffic.inFlight]).toEqual([true, 0]);
    return Promise.all(ends);
  });
  expect(new Set(outcomes.flat()).size).toBeGreaterThan(3);
});
