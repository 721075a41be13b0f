import { expect, test } from "bun:test";
import { memoryNetwork } from "../../../../src/peers/memory-network.ts";
import { systemRuntime } from "../../../../src/runtime/system.ts";
import { connectorOf } from "../../../../src/store/postgres/open.ts";
import { atEnd } from "../../../kit/at-end.ts";
import { until } from "../../../kit/wait.ts";
import { append } from "../../../kit/append.ts";
import { TcpProxy } from "../../../kit/tcp-proxy.ts";
import { entry } from "../../../contract/world.ts";
import { STALL_PROOF, start } from "../../../kit/started.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { sharedPostgres } from "../../../kit/postgres/server.ts";
import { random } from "../../../kit/seeds.ts";
import { openTables } from "./kit.ts";

const KEYS = 20;
const ROUNDS = 5;
const LARGE = "v".repeat(2_000_000);

describeWithPostgres("PostgreSQL on a slow network", () => {
  test("each of many concurrent calls gets its own response", async () => {
    await using relay = await TcpProxy.before((await sharedPostgres()).host);
    const { log } = await openTables("slow", relay);
    const entries = Array.from({ length: KEYS }, (_, i) => entry(`key ${i}`, `id ${i}`, "v"));
    await append(log, entries);
    relay.quality = { delayMs: 10, lost: 0, broken: 0 };
    const check = async ({ key, id }: (typeof entries)[number]) => {
      const own = [expect.objectContaining({ key, id })];
      await Bun.sleep(10 * random());
      const found = [log.read(key, 0), log.read(key, -1), log.readAfter(key, null, 5)];
      expect(await Promise.all(found)).toEqual([own, own, own]);
      expect((await log.lookUp({ keys: [key], ids: [], locks: [] })).newest).toEqual(own);
    };
    for (let round = 0; round < ROUNDS; round++) await Promise.all(entries.map(check));
  });

  test("if a connection's start was slow, a fast statement shortens its wait for an inspection", async () => {
    await using relay = await TcpProxy.before((await sharedPostgres()).host);
    const url = `postgres://postgres@${relay.host}/postgres`;
    const connector = connectorOf({
      url,
      lockTable: "none",
      logTable: "",
      runtime: systemRuntime(),
    });
    relay.responseDelayMs = 100;
    const connection = await connector.connect(new AbortController().signal);
    atEnd(() => connection.close());
    expect(connection.inspectAfterMs).toBeGreaterThan(350);
    relay.responseDelayMs = 0;
    await until("the wait is minimal", async () => {
      await connection.check();
      return connection.inspectAfterMs === 250;
    });
  });

  test("a large response that is still on the network is not read again", async () => {
    await using relay = await TcpProxy.before((await sharedPostgres()).host);
    const { log } = await openTables("narrow", relay);
    await append(log, [entry("large", "1", LARGE)]);
    relay.bytesPerMs = 1_000;
    const [found] = await log.read("large", 0, { timeoutMs: 60_000 });
    expect(found?.value.length).toBe(LARGE.length);
    expect(relay.responseBytes).toBeLessThan(2 * LARGE.length);
  });

  test("a put that takes seconds to send is written, and so is the next one", async () => {
    await using relay = await TcpProxy.before((await sharedPostgres()).host);
    await using node = await start({
      store: `postgres://postgres@${relay.host}/postgres`,
      ...STALL_PROOF,
      lockTable: "upload_locks",
      logTable: "upload_log",
      network: memoryNetwork(),
      address: "a:1",
    });
    await node.put("small", "first");
    relay.bytesPerMs = 700;
    await node.put("large", LARGE, { timeoutMs: 60_000 });
    await node.put("small", "second");
    expect(await node.get("small")).toMatchObject([{ value: "second" }]);
  });
});
