// Two services with scoped tokens share real nodes with --workers. A raw client stands for a worker, and shows each call's outcome.
import { expect, test } from "bun:test";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { KeyStep } from "../../src/api/key-states.ts";
import { createClient, type HedgerowClient } from "../../src/client/index.ts";
import { attach, connect, textOf } from "../../src/client/node.ts";
import { HedgerowError } from "../../src/errors.ts";
import type { Delivery } from "../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { atEnd, temporaryFolder } from "../kit/at-end.ts";
import { PROGRAM } from "../kit/cli/process-kit.ts";
import { serve } from "../kit/cli/serve-kit.ts";
import { until } from "../kit/wait.ts";

const TOKENS = {
  shop: "shop-0123456789abcdef",
  /** Has the shop's name, but not its right. */
  narrow: "narrow-0123456789abcdef",
  /** Has the shop's right, but not its name. */
  twin: "twin-0123456789abcdef",
  mail: "mail-0123456789abcdef",
  caller: "caller-0123456789abcdef",
} as const;
type Holder = keyof typeof TOKENS;
const SHOP_RIGHTS = "rw:shop/* rw:stock/* call:mail/*";
const LONG = { timeoutMs: 60_000 };

async function startNodes(count: number, mode = "--workers") {
  const folder = await temporaryFolder();
  const file = join(folder, "tokens");
  const listShop = (rights: string) => {
    const lines = [
      `scope shop ${TOKENS.shop} ${rights}`,
      `scope shop ${TOKENS.narrow} rw:stock/* ro:shop/*`,
      `scope twin ${TOKENS.twin} rw:shop/*`,
      `scope mail ${TOKENS.mail} rw:mail/* call:shop/*`,
      `scope caller ${TOKENS.caller} call:shop/* call:mail/*`,
    ];
    return writeFile(file, lines.join("\n"), { mode: 0o600 });
  };
  await listShop(SHOP_RIGHTS);
  const flags = [
    ...["--store", `sqlite:${join(folder, "hedgerow.db")}`, "--client-token-file", file],
    ...[mode, "--shards", "13", "--state-prefix", "shop/", "--state-prefix", "mail/"],
  ];
  const urls: string[] = [];
  while (urls.length < count) urls.push((await serve(folder, flags, PROGRAM)).url);
  return { urls: urls as [string, string], listShop };
}

function clientOf(url: string, holder: Holder): HedgerowClient {
  return createClient({ addresses: url, token: TOKENS[holder], retries: 0, ...LONG });
}

function callerAt(url: string) {
  const cluster = connect(url, { token: TOKENS.caller, ...LONG });
  atEnd(() => cluster.close());
  return cluster;
}

function outcomeOf(call: Promise<unknown>): Promise<string> {
  const textOfError = ({ code, message }: HedgerowError) => `${code}: ${message}`;
  return call.then(
    () => "ok",
    (error: unknown) => textOfError(HedgerowError.from(error)),
  );
}

const serving = (...prefixes: string[]) => ({
  stateHandlers: { handlers: prefixes.map((prefix) => ({ prefix })) },
});

/** A worker of `shop/` that is attached to `home`, and makes all other calls through `via`. It finishes no step. */
async function startRawWorker(home: string, via: string) {
  const { attachment } = await clientOf(home, "shop").attach(serving("shop/"));
  const client = clientOf(via, "shop");
  const deliveries: Delivery[] = [];
  const end = new AbortController();
  atEnd(() => end.abort());
  const read = async () => {
    const request = { attachment, sequence: 1n };
    for await (const response of client.watchAttachment(request, { signal: end.signal }))
      deliveries.push(...response.deliveries);
  };
  const first = { attachment, sequence: 1n, roles: { owns: true } };
  const renew = async () => (await client.renewAttachment(first)).held;
  const held = await until("the other node knows the home", () => renew().catch(() => undefined));
  const streamEnd = outcomeOf(read());
  await client.renewAttachment({ ...first, sequence: 2n, applied: 1n, inUse: held });
  return { attachment, client, deliveries, streamEnd };
}

const resultOf = ({ number }: Delivery, reply: string) => ({
  number,
  result: { case: "reply" as const, value: Buffer.from(reply) },
  change: {},
});

/** The outcomes of the calls that get, finish or end the steps of an attachment. */
async function tryEachCall(client: HedgerowClient, attachment: string, step: Delivery) {
  const stream = client.watchAttachment({ attachment, sequence: 99n });
  return [
    await outcomeOf(stream[Symbol.asyncIterator]().next()),
    await outcomeOf(client.finishDeliveries({ attachment, results: [resultOf(step, "foreign")] })),
    await outcomeOf(client.renewAttachment({ attachment, sequence: 99n })),
    await outcomeOf(client.detach({ attachment })),
  ];
}

test("a token cannot get, finish or end another scope's steps, at their home or through another node", async () => {
  const { urls } = await startNodes(2);
  const { attachment, client, deliveries } = await startRawWorker(...urls);
  const reply = callerAt(urls[0]).sendToOwner("shop/1", "");
  const step = await until("the worker has the step", () => deliveries[0]);

  for (const url of urls) {
    for (const holder of ["mail", "twin", "narrow", "caller"] as const) {
      const refusal = holder === "caller" ? /^forbidden: / : /^claim_lost: .* may not use it: /;
      for (const outcome of await tryEachCall(clientOf(url, holder), attachment, step))
        expect(`${outcome} (${holder})`).toMatch(refusal);
    }
    for (const request of [serving("shop/"), serving("mail/", "shop/")])
      expect(await outcomeOf(clientOf(url, "mail").attach(request))).toStartWith(
        'forbidden: the scope mail may not serve "shop/": ',
      );
    expect(await outcomeOf(clientOf(url, "mail").attach({}))).toStartWith("forbidden: ");
  }

  await client.finishDeliveries({ attachment, results: [resultOf(step, "own")] });
  expect(textOf(await reply)).toBe("own");
});

test("a worker whose right is removed loses its stream and its steps, at its home and through another node", async () => {
  const { urls, listShop } = await startNodes(2);
  const [home, other] = urls;
  const workers = [await startRawWorker(home, home), await startRawWorker(home, other)];
  const caller = callerAt(home);
  let keys = 0;
  await until("both workers have a step", () => {
    caller.sendToOwner(`shop/${keys++}`, "").catch(() => {}); // no worker will finish it
    return workers.every(({ deliveries }) => deliveries.length > 0);
  });

  await listShop("rw:stock/* ro:shop/*");
  for (const { attachment, client, deliveries, streamEnd } of workers) {
    expect(await streamEnd).toContain("the token has lost a right");
    for (const outcome of await tryEachCall(client, attachment, deliveries[0] as Delivery))
      expect(outcome).toStartWith("claim_lost: ");
    expect(await outcomeOf(client.attach(serving("shop/")))).toStartWith("forbidden: ");
  }
});

test("a scoped worker writes with the fence of a lock and calls another scope's actor, whose worker does not see the caller's key", async () => {
  const { urls } = await startNodes(1);
  const [url] = urls;
  const { deliveries } = await startRawWorker(url, url);
  const mail = await attach(url, {
    token: TOKENS.mail,
    keyStates: {
      "mail/": {
        initial: {},
        async onMessage(_: unknown, __: Uint8Array, step: KeyStep<unknown>) {
          await mail.withLock(step.key, (fence) => mail.put("mail/sent", "{}", { fence }));
          await mail.sendToOwner("shop/1", "", { signal: step.signal });
        },
      },
    },
  });
  atEnd(() => mail.close());
  const failed = callerAt(url).sendToOwner("mail/secret", "");
  const step = await Promise.race([until("the shop has the step", () => deliveries[0]), failed]);
  failed.catch(() => {}); // the raw worker finishes no step
  expect([...new URLSearchParams((step as Delivery).callers).values()]).toEqual(["...", "shop/1"]);
});

test("an unknown prefix is refused without the names of the others", async () => {
  const { urls } = await startNodes(1);
  const client = clientOf(urls[0], "shop");
  const refusal = await outcomeOf(client.attach(serving("stock/")));
  const { attachment } = await client.attach({ ...serving("stock/"), allowsUnserved: true });
  const { unserved } = await client.renewAttachment({ attachment, sequence: 1n });
  for (const text of [refusal, unserved]) {
    expect(text).toContain('"stock/" is no state prefix: ');
    expect(text).not.toContain("mail/");
  }
});

test("a node takes 600 workers of one scope, and then keeps room for 150 of another", async () => {
  const { urls } = await startNodes(1);
  const attachAll = async (holder: "shop" | "mail") => {
    const client = clientOf(urls[0], holder);
    for (let count = 0; ; count++) {
      const outcome = await outcomeOf(client.attach(serving(`${holder}/`)));
      if (outcome !== "ok") return { count, outcome };
    }
  };
  const [shop, mail] = [await attachAll("shop"), await attachAll("mail")];
  expect(shop.outcome).toMatch(/^overloaded: \d+ workers of the scope shop /);
  expect(shop.count).toBeGreaterThanOrEqual(600);
  expect(mail.count).toBeGreaterThanOrEqual(150);
});

test("a sidecar takes no token with a scope", async () => {
  const { urls } = await startNodes(1, "--attach");
  const client = clientOf(urls[0], "shop");
  const attachment = "1.a@127.0.0.1:1";
  const outcomes = await tryEachCall(client, attachment, { number: 1n } as Delivery);
  for (const outcome of [await outcomeOf(client.attach(serving("shop/"))), ...outcomes])
    expect(outcome).toMatch(/^forbidden: the scope shop may not call \w+: .*--workers/);
});
