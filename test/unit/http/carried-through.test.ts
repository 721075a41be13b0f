import { afterAll, beforeAll, expect, test } from "bun:test";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { CallOptions, Client } from "@connectrpc/connect";
import type { MessageHandler } from "../../../src/api/messages.ts";
import type { HedgerowService } from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { Hedgerow } from "../../../src/hedgerow.ts";
import { until } from "../../kit/wait.ts";
import { STALL_PROOF } from "../../kit/started.ts";
import { ClientListeners, PROTOCOLS } from "./client-listeners.ts";

/** Signals of the leader's handlers, by message. */
const handled = new Map<string, AbortSignal>();
const hang: MessageHandler = (data, { signal }) => {
  handled.set(Buffer.from(data).toString(), signal);
  return new Promise(() => {});
};

let folder: string;
let leader: Hedgerow;
let follower: Hedgerow;
let listeners: ClientListeners;

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "hedgerow-carried-"));
  const start = () =>
    Hedgerow.start({
      store: `sqlite:${join(folder, "h.db")}`,
      address: "127.0.0.1:0",
      ...STALL_PROOF,
      onSend: hang,
      onBroadcast: hang,
    });
  leader = await start();
  await until("the first node leads", () => leader.isLeader);
  follower = await start();
  await until("the follower knows the leader", () => follower.leader === leader.address);
  listeners = await ClientListeners.open(follower);
});

afterAll(async () => {
  await listeners[Symbol.asyncDispose]();
  await follower.stop();
  await leader.stop();
  await rm(folder, { recursive: true, force: true });
});

type Call = (
  client: Client<typeof HedgerowService>,
  data: Uint8Array,
  options: CallOptions,
) => Promise<unknown>;

const CALLS: Readonly<Record<string, Call>> = {
  Send: (client, data, options) => client.send({ data }, options),
  Broadcast: (client, data, options) =>
    Array.fromAsync(client.broadcast({ data, onlySendTo: [leader.address] }, options), (reply) => {
      // A member that does not reply in time gives a reply with an error.
      if (reply.outcome.case === "error") throw new Error(reply.outcome.value);
    }),
};

const DEADLINE_MS = 5_000;

const ENDS: Readonly<Record<string, (cancel: AbortSignal) => CallOptions>> = {
  "its caller cancels": (signal) => ({ signal, timeoutMs: 600_000 }),
  "its deadline passes": () => ({ timeoutMs: DEADLINE_MS }),
};

for (const protocol of PROTOCOLS) {
  for (const [method, call] of Object.entries(CALLS)) {
    for (const [end, options] of Object.entries(ENDS)) {
      const message = `${protocol}: when ${end}, ${method} at a follower ends the leader's handler`;
      test.concurrent(message, async () => {
        const started = performance.now();
        const client = listeners.client(protocol);
        const caller = new AbortController();
        const ended = call(client, Buffer.from(message), options(caller.signal)).catch(
          (error) => error,
        );
        await until("the leader handles the message", () => handled.has(message));
        await Bun.sleep(1_500);
        if (performance.now() - started < 0.8 * DEADLINE_MS)
          expect(handled.get(message)?.aborted).toBe(false);
        caller.abort();
        expect(await ended).toBeInstanceOf(Error);
        await until("the handler is aborted", () => handled.get(message)?.aborted === true);
      });
    }
  }
}

test("a deadline ends the leader's handler although the caller stays connected", async () => {
  const message = "as curl sends it";
  const response = await fetch(`${listeners.http.url}/hedgerow.v1.HedgerowService/Send`, {
    method: "POST",
    headers: { "content-type": "application/json", "connect-timeout-ms": `${DEADLINE_MS}` },
    body: JSON.stringify({ data: btoa(message) }),
  });
  expect(((await response.json()) as { code: string }).code).toBe("deadline_exceeded");
  await until("the handler is aborted", () => handled.get(message)?.aborted === true);
});
