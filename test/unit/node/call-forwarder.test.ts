import { expect, test } from "bun:test";
import { create, toBinary } from "@bufbuild/protobuf";
import { HedgerowError } from "../../../src/errors.ts";
import { ForwardService } from "../../../src/gen/hedgerow/v1/forward_pb.ts";
import { HedgerowService } from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { Hedgerow } from "../../../src/hedgerow.ts";
import { Liveness } from "../../../src/members/member.ts";
import type { LivenessSince } from "../../../src/members/table.ts";
import { CallForwarder, PARTITION_MS } from "../../../src/node/call-forwarder.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { ClusterId } from "../../../src/peers/cluster-id.ts";
import { startPeerListener } from "../../../src/peers/listener.ts";
import { connectPeers } from "../../../src/peers/peer-clients.ts";
import { decodeAndKeep } from "../../../src/rpc/kept-encoding.ts";
import { MESSAGE_LIMIT_RANGE } from "../../../src/rpc/limits.ts";
import type { PeerHandler, ServedCall } from "../../../src/rpc/port.ts";
import { systemRuntime } from "../../../src/runtime/system.ts";
import { atEnd } from "../../kit/at-end.ts";
import { expectCode } from "../../kit/errors.ts";
import { freePort } from "../../kit/ports.ts";
import { callApi } from "../../process/processes.ts";
import { lookedAtLater, until } from "../../kit/wait.ts";

const { sendToOwner: method } = HedgerowService.method;
const runtime = systemRuntime();
const PATIENT = { timeoutMs: 60_000 };

type Handler = PeerHandler<typeof method.input, typeof method.output>;

/** A forwarder with a listener for peers. It forwards SendToOwner by its key, since both messages have bytes. */
function member(
  handle: Handler = async ({ data }) => ({ data }),
  { checkServing = () => {} } = {},
) {
  const port = freePort();
  const self = `127.0.0.1:${port}`;
  const shared = { clock: runtime.clock, logger: silentLogger, cluster: new ClusterId("forward") };
  const peers = connectPeers({ ...shared, tls: () => null });
  const [others, known] = [[] as string[], new Map<string, LivenessSince>()];
  const livenessAt = (address: string) => known.get(address) ?? null;
  const list = { clock: runtime.clock, others: () => others, livenessAt, checkServing };
  const forwarder = new CallForwarder({ self, peers, random: runtime.random, ...list });
  const route = forwarder.route({ method, noun: "thing", idOf: ({ key }) => key, handle });
  const listener = startPeerListener({
    ...shared,
    runtime,
    host: "127.0.0.1",
    port,
    routes: forwarder.routes,
    tls: null,
  });
  atEnd(async () => {
    await peers.close();
    await listener.stop();
  });
  const call = (key: string, served: ServedCall = PATIENT, data = new Uint8Array()) =>
    route.handle(create(method.input, { key, data }), served) as Promise<{ data: Uint8Array }>;
  return { self, id: forwarder.newId(), forwarder, others, known, call, route };
}

/** A member that lists an owner. */
function entryTo(owner: { readonly self: string }) {
  const entry = member(async () => expect.unreachable());
  entry.others.push(owner.self);
  return entry;
}

test("the largest message of any node passes in both directions, whatever the limit of other calls", async () => {
  const owner = member();
  const sent = new Uint8Array(MESSAGE_LIMIT_RANGE.max + 2 ** 20).fill(7);
  const { data } = await entryTo(owner).call(owner.id, PATIENT, sent);
  expect(Buffer.compare(data, sent)).toBe(0);
}, 60_000);

test("a large request is freed after its success, and not after a failure", async () => {
  const data = new Uint8Array(2 ** 20).fill(7);
  const isFreedAfter = async (handle: Handler) => {
    const owner = member(handle);
    const body = new Uint8Array(
      toBinary(method.input, create(method.input, { key: owner.id, data })),
    );
    await Promise.allSettled([
      entryTo(owner).route.handle(decodeAndKeep(method.input, body), PATIENT),
    ]);
    return body.buffer.detached;
  };
  expect(await isFreedAfter(async () => ({}))).toBe(true);
  expect(await isFreedAfter(() => Promise.reject(new HedgerowError("timeout", "late")))).toBe(
    false,
  );
});

test("an id that names this node, or no node, is served here", async () => {
  const owner = member();
  for (const id of [owner.id, "", "x", "x@", "x@no address"]) await owner.call(id);
});

test("an error keeps its code and its range", async () => {
  const lost = { from: 3, to: 9 };
  const owner = member(() => Promise.reject(new HedgerowError("data_lost", "gone", { lost })));
  const error = await expectCode(entryTo(owner).call(owner.id), "data_lost");
  expect([error.message, error.lost]).toEqual(["gone", lost]);
});

test("the handler gets the caller's deadline, and its signal aborts when the caller leaves", async () => {
  const calls: ServedCall[] = [];
  const owner = member((_, call) => new Promise(() => calls.push(call)));
  const caller = new AbortController();
  const [called] = lookedAtLater([
    entryTo(owner).call(owner.id, { ...PATIENT, signal: caller.signal }),
  ]);
  const served = await until(() => calls[0]);
  expect(served.timeoutMs).toBeWithin(PATIENT.timeoutMs / 2, PATIENT.timeoutMs);
  caller.abort();
  await expectCode(called, "canceled");
  await until(() => served.signal?.aborted);
});

const since = (liveness: Liveness, agoMs = 0) => ({ liveness, since: runtime.clock.now() - agoMs });

test.each([
  ["has never been a member", null, "has ended, or is in another cluster"],
  ["has left", since(Liveness.LEFT), "has ended with its node"],
  ["has long been dead", since(Liveness.DEAD, PARTITION_MS), "counts as crashed"],
])("a node that %s is never called, and its ids are not found", async (_, known, problem) => {
  let calls = 0;
  const stranger = member(async () => ({ data: new Uint8Array(++calls) }));
  const entry = member();
  if (known !== null) entry.known.set(stranger.self, known);
  const error = await expectCode(entry.call(stranger.id, { timeoutMs: 200 }), "not_found");
  expect(error.message).toContain(problem);
  expect(calls).toBe(0);
});

test("a call waits for a node that has just joined, and a node that has not joined judges no id", async () => {
  const [owner, entry] = [member(), member()];
  const called = entry.call(owner.id);
  entry.known.set(owner.self, since(Liveness.ALIVE));
  await called;
  const checkServing = () => {
    throw new HedgerowError("unavailable", "not joined yet");
  };
  const starting = member(undefined, { checkServing });
  await expectCode(starting.call(owner.id, { timeoutMs: 200 }), "unavailable");
});

test("a suspect or dead node has crashed if no process listens there, and is unavailable if it is silent", async () => {
  const self = `127.0.0.1:${freePort()}`;
  const [suspecting, entry] = [entryTo({ self }), member()];
  suspecting.known.set(self, since(Liveness.SUSPECT));
  await expectCode(suspecting.call(`x@${self}`), "not_found");
  entry.known.set(self, since(Liveness.DEAD));
  await expectCode(entry.call(`x@${self}`), "not_found");
  const silent = member(() => new Promise(() => {}));
  entry.known.set(silent.self, since(Liveness.DEAD));
  const error = await expectCode(entry.call(silent.id), "unavailable");
  expect(error.message).toContain("none survives a crash");
});

test("a member that stops or does not listen is unavailable", async () => {
  const stopping = member(() => Promise.reject(new HedgerowError("stopped", "stopping")));
  await expectCode(entryTo(stopping).call(stopping.id), "unavailable");
  const self = `127.0.0.1:${freePort()}`;
  await expectCode(entryTo({ self }).call(`x@${self}`), "unavailable");
});

test("a forwarded call is not forwarded again", async () => {
  const owner = member(async () => expect.unreachable());
  const between = member(async () => ({ data: new Uint8Array([1]) }));
  between.others.push(owner.self);
  const { input } = ForwardService.method.forwardCall;
  const data = toBinary(method.input, create(method.input, { key: owner.id }));
  const response = await between.forwarder.routes[0]?.handle(
    create(input, { method: method.name, data }),
    PATIENT,
  );
  expect(response).toEqual({ data: new Uint8Array([10, 1, 1]) });
});

test("a library's store is found by its handle at its node, and by clients through another node", async () => {
  const options = { store: "none", address: "127.0.0.1:0", tls: "none" } as const;
  await using owner = await Hedgerow.start(options, PATIENT);
  await using entry = await Hedgerow.start(
    { ...options, join: [owner.address], http: { listen: "127.0.0.1:0" } },
    PATIENT,
  );
  const store = owner.spill("orders");
  await using writer = store.writer();
  await writer.append("one");
  const { handle } = store;
  expect(owner.findSpill(handle)).toBe(store);
  expect(() => entry.findSpill(handle)).toThrow(
    "no spill store of this node: use it at the store's node",
  );
  expect(() => owner.spill(handle)).toThrow("is a handle: give it to findSpill");
  const fetched = await callApi(entry.httpUrl ?? "", "SpillFetch", { handle });
  expect(fetched).toMatchObject({ value: { records: { values: btoa("one") }, to: "1" } });
}, 60_000);
