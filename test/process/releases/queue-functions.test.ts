// The functions that queue calls, across an update and a rollback.
import { $ } from "bun";
import { expect, test } from "bun:test";
import { attach } from "../../../src/client/index.ts";
import { atEnd, temporaryFolder } from "../../kit/at-end.ts";
import { serve } from "../../kit/cli/serve-kit.ts";
import { INBOX, inboxDatabase } from "../../kit/postgres/inbox-database.ts";
import { describeWithPostgres } from "../../kit/postgres/rule.ts";
import { LAST_RELEASE } from "../../kit/released.ts";
import { until } from "../../kit/wait.ts";
import { startNode } from "../../unit/node/postgres/kit.ts";
import { lists } from "../../unit/actors/inbox/postgres/kit.ts";

describeWithPostgres("the functions that the last release has stored", () => {
  test("they keep their grants and their order beside today's functions, also after a rollback", async () => {
    const { name, url, serviceRole, owner, service, queue, rows } = await inboxDatabase();
    const released = await LAST_RELEASE.binary();
    const createReleased = async (function_: string) =>
      owner(await $`${released} schema inbox lists/ ${function_} --store ${url}`.text());
    await createReleased("queue");
    await createReleased("public.outside");
    await owner(`GRANT USAGE ON SCHEMA hedgerow TO ${serviceRole};
      GRANT EXECUTE ON FUNCTION hedgerow.queue, public.outside TO ${serviceRole};
      REVOKE CREATE ON SCHEMA public FROM pg_database_owner, ${name}`);
    const call = (function_: string, item: number) =>
      service(`SELECT ${function_}('lists/a', '${item}')`);
    const restartSequence = () => owner(`ALTER SEQUENCE ${INBOX}_seq_seq RESTART`); // as on a logical replica
    for (const item of [1, 2]) await call("hedgerow.queue", item);

    await restartSequence();
    const { node, log } = await startNode(url, { inbox: [`lists/=${serviceRole}`] });
    expect(log()).toContain("the function public.outside is outdated");
    await call("public.outside", 3); // the node has set the sequence
    await call("hedgerow.queue_lists", 4);
    await node.stop();
    await restartSequence();
    await call("hedgerow.queue", 5); // the node has replaced this function
    const bodies = "SELECT prosrc FROM pg_proc WHERE proname = 'queue_lists'";
    const todays = await owner(bodies);

    await createReleased("queue");
    await queue("lists/a", "6");
    await call("hedgerow.queue_lists", 7);
    const flags = ["--store", url, "--state-prefix", "lists/"];
    const env = { HEDGEROW_INBOX: `lists/=${serviceRole}` };
    const older = await serve(await temporaryFolder(), [...flags, "--attach"], [released], env);
    const attached = await attach(older.url, { keyStates: { "lists/": lists() } });
    atEnd(() => attached.close());
    await until("all calls have run", async () => (await rows()).length === 0);
    const state = JSON.parse((await attached.getEntry("lists/a"))?.value ?? "{}");
    expect(state.items).toEqual([1, 2, 3, 4, 5, 6, 7]);
    expect(await owner(bodies)).toEqual(todays);
  }, 180_000);
});
