// Queued calls on a real node with --workers and PostgreSQL. The workers are in this process.
import { expect, test } from "bun:test";
import { attach } from "../../src/client/node.ts";
import { atEnd, temporaryFolder } from "../kit/at-end.ts";
import { PROGRAM } from "../kit/cli/process-kit.ts";
import { serve } from "../kit/cli/serve-kit.ts";
import { INBOX, inboxDatabase } from "../kit/postgres/inbox-database.ts";
import { describeWithPostgres } from "../kit/postgres/rule.ts";
import { until } from "../kit/wait.ts";

const CALLS = 1_000;

describeWithPostgres("queued calls on workers", () => {
  test("a backlog is hardly touched while its service is down, and then fills each worker that comes", async () => {
    const { url: store, owner, service, createInbox } = await inboxDatabase();
    await createInbox("orders/");
    const prefixes = ["--state-prefix", "orders/", "--state-prefix", "games/"];
    const flags = ["--store", store, "--workers", "--shards", "13", ...prefixes];
    const { url } = await serve(await temporaryFolder(), flags, PROGRAM);
    const { promise: released, resolve: release } = Promise.withResolvers<void>();
    let running = 0;
    const startWorker = async (prefix: string) => {
      const onMessage = () => {
        running++;
        return released;
      };
      const worker = await attach(url, { keyStates: { [prefix]: { initial: {}, onMessage } } });
      atEnd(() => worker.close());
      atEnd(release);
    };
    await startWorker("games/");

    const queuedAt = performance.now();
    await service(`SELECT hedgerow.queue('orders/' || n, '0') FROM generate_series(1, ${CALLS}) n`);
    const count = async (where: string) => (await owner(`SELECT FROM ${INBOX} ${where}`)).length;
    await until("some calls rest", async () => (await count("WHERE error IS NOT NULL")) >= 5);
    const resting = await count("WHERE error LIKE '%no worker%'");
    // An owner tries ten keys in a second. A slow machine only raises this bound.
    expect(resting).toBeWithin(5, 2 + (performance.now() - queuedAt) / 100);

    // No handler ends meanwhile, so only the new workers can start further keys.
    for (const workers of [1, 2, 3]) {
      await startWorker("orders/");
      await until(`${workers} workers are busy`, () => running >= workers * 160, 20_000);
    }
    release();
    await until("all calls have run", async () => (await count("")) === 0);
  });
});
