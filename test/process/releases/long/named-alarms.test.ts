// Named alarms through a rollback of the nodes and the service to 0.7.0, and a second update.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { attach, connect } from "../../../../src/client/node.ts";
import { actor, type Cluster, method, silentLogger } from "../../../../src/index.ts";
import { atEnd } from "../../../kit/at-end.ts";
import { PROGRAM, testFolder } from "../../../kit/cli/process-kit.ts";
import { serve, startProcess } from "../../../kit/cli/serve-kit.ts";
import { RELEASE_32E72245 } from "../../../kit/released.ts";
import { until } from "../../../kit/wait.ts";
import { POSTGRES, SQLITE } from "../../stores.ts";
import { Subscription } from "../../subscriptions.ts";

const QUIET = { logger: silentLogger, timeoutMs: 60_000 };
const DAY_MS = 86_400_000;

const Named = actor({
  ...Subscription,
  methods: { ...Subscription.methods, remind: method((_sub, step) => step.setAlarm(0)) },
  onAlarm: (sub) => sub.fired.push("plain"),
});
const Nameless = { ...Named, alarms: undefined };

/** The rows of named alarms, with their versions. */
function namedRowsOf(cluster: Cluster): Promise<object[]> {
  return Array.fromAsync(cluster.scan("__timers/"), ({ key, value, version }) => ({
    key,
    value,
    version,
  }));
}

for (const kind of [SQLITE, POSTGRES]) {
  kind.describe(`on ${kind.name}`, () => {
    test("named alarms wait unchanged beside the steps of 0.7.0, and then each due one fires once", async () => {
      const store = await kind.make();
      atEnd(() => store[Symbol.asyncDispose]());
      const folder = await testFolder();
      const released = [process.execPath, await RELEASE_32E72245.extract(join(folder, "release"))];
      const flags = [...store.flags, "--attach", "--shards", "3", "--state-prefix", "subs/"];
      const withNode = async <T>(program: readonly string[], work: (url: string) => Promise<T>) => {
        const { url, process } = await serve(folder, flags, program, store.env);
        const result = await work(url);
        process.child.kill("SIGTERM");
        await process.ended();
        return result;
      };

      const rows = await withNode(PROGRAM, async (url) => {
        {
          await using service = await attach(url, { ...QUIET, actors: [Named] });
          for (const id of ["deleted", "due", "later", "recreated"])
            await service.actor(Named, id).start(DAY_MS);
        }
        // Without a service nothing fires. This spares the day.
        await using client = connect(url, QUIET);
        for (const id of ["deleted", "due", "recreated"])
          await client.put(`__timers/subs/${id}`, '{"charge":{"at":1},"renew":{"at":2}}');
        return await namedRowsOf(client);
      });

      await withNode(released, async (url) => {
        await using service = await attach(url, { ...QUIET, actors: [Nameless] });
        for (const id of ["due", "later"]) {
          const sub = service.actor(Nameless, id);
          await sub.remind();
          await until("the alarm without a name", async () => (await sub.state()).fired.length > 0);
        }
        for (const id of ["deleted", "recreated"]) await service.actor(Nameless, id).remove();
        await service.actor(Nameless, "recreated").pay(1);
        expect(await namedRowsOf(service)).toEqual(rows);

        // The first stated exception: an export by prefix omits the names.
        const exported = async (...words: string[]) => {
          const file = join(folder, `export${words.length}.jsonl`);
          const argv = ["export", "--server", url, file, ...words];
          expect(await startProcess(argv, folder, {}, released).ended()).toBe(0);
          return await Bun.file(file).text();
        };
        expect(await exported()).toContain("__timers/subs/later");
        expect(await exported("--prefix", "subs/")).not.toContain("__timers/");
      });

      await withNode(PROGRAM, async (url) => {
        await using service = await attach(url, { ...QUIET, actors: [Named] });
        await until("the due alarms", async () => (await namedRowsOf(service)).length === 1);
        expect(await namedRowsOf(service)).toEqual(rows.slice(2, 3));
        expect(await Array.fromAsync(service.listActors(Named))).toEqual([
          { id: "due", state: { paid: 0, fired: ["plain", "charge", "renew"] } },
          { id: "later", state: { paid: 0, fired: ["plain"] } },
          // The second exception: a key that 0.7.0 deletes and creates again inherits the names.
          { id: "recreated", state: { paid: 1, fired: ["charge", "renew"] } },
        ]);
      });
    });
  });
}
