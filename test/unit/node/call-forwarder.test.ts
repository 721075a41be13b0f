import { expect, test } from "bun:test";
import { create, toBinary } from "@bufbuild/protobuf";
import { HedgerowError } from "../../../src/errors.ts";
import { ForwardService } from "../../../src/gen/hedgerow/v1/forward_pb.ts";
import { HedgerowService } from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { Hedgerow } from "../../../src/hedgerow.ts";
import { CallForwarder } from "../../../src/node/call-forwarder.ts";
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
function member(handle: Handler = async ({ data }) => ({ data }), { isOlder = false } = {}) {
  const port = freePort();
  const self = `127.0.0.1:${port}`;
  const shared = { clock: runtime.clock, logger: silentLogger, cluster: new ClusterId("forward") };
  const peers = connectPeers({ ...shared, tls: () => null });
  const [others, left] = [[] as string[], new Set<string>()];
  const list = { others: () => others, hasLeft: (address: string) => left.has(address) };
  const forwarder = new CallForwarder({ self, peers, random: runtime.random, ...list });
  const route = forwarder.route({ method, noun: "thing", idOf: ({ key }) => key, handle });
  const routes = isOlder ? [] : forwarder.routes;
  const listener = startPeerListener({
    ...shared,
    runtime,
    host: "127.0.0.1",
    port,
    routes,
    tls: null,
  });
  atEnd(async () => {
    await peers.close();
    await listener.stop();
  });
  const call = (key: string, served: ServedCall = PATIENT, data = new Uint8Array()) =>
    route.handle(create(method.input, { key, data }), served) as Promise<{ data: Uint8Array }>;
  return { self, id: forwarder.newId(), forwarder, others, left, call, route };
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

test("an address that is not a member is never called: it is unavailable, or not found if it has left", async () => {
  let calls = 0;
  const stranger = member(async () => ({ data: new Uint8Array(++calls) }));
  const entry = member();
  const absent = await expectCode(entry.call(stranger.id), "unavailable");
  expect(absent.message).toContain("none survives a crash");
  entry.left.add(stranger.self);
  await expectCode(entry.call(stranger.id), "not_found");
  expect(calls).toBe(0);
});

test("a member that stops or does not listen is unavailable, and an older release has none of the ids", async () => {
  const stopping = member(() => Promise.reject(new HedgerowError("stopped", "stopping")));
  await expectCode(entryTo(stopping).call(stopping.id), "unavailable");
  const self = `127.0.0.1:${freePort()}`;
  await expectCode(entryTo({ self }).call(`x@${self}`), "unavailable");
  const older = member(undefined, { isOlder: true });
  await expectCode(entryTo(older).call(older.id), "not_found");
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
