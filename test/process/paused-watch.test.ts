// Watches of hedgerow/client whose node is suspended. Its connections stay open, so only missing heartbeats tell.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { createClient } from "../../src/client/index.ts";
import { Hedgerow } from "../../src/hedgerow.ts";
import { inFolder } from "../kit/cli/process-kit.ts";
import { until } from "../kit/wait.ts";
import { ClientListeners } from "../unit/http/client-listeners.ts";
import { Program, programSource } from "../unit/node/program-kit.ts";

const LISTENERS = join(import.meta.dir, "../unit/http/client-listeners.ts");
const FOLLOWER = `
  import { ClientListeners } from ${JSON.stringify(LISTENERS)};
  console.log((await ClientListeners.open(await start())).http.url, "listens");
`;
const VALUES = ["1", "2", "3", "4"];

/** Collects values until the last one. */
function collect<T>(responses: AsyncIterable<T>, valuesOf: (response: T) => string[]) {
  const values: string[] = [];
  const read = async () => {
    for await (const response of responses) {
      values.push(...valuesOf(response));
      if (values.at(-1) === VALUES.at(-1)) break;
    }
    return values;
  };
  return { values, all: read() };
}

test("watches on a suspended node continue at the next address, with each version once", async () => {
  await inFolder(async (folder) => {
    const store = `sqlite:${join(folder, "cluster.db")}`;
    const options = { store, address: "127.0.0.1:0", tls: "none", lease: "60s" } as const;
    await using leader = await Hedgerow.start(options);
    await until("it leads", () => leader.isLeader);
    await using listeners = await ClientListeners.open(leader);
    await using follower = await Program.run(folder, programSource(FOLLOWER));
    await follower.printed("listens");
    const addresses = [/(\S+) listens/.exec(follower.stdout)?.[1] as string, listeners.http.url];
    const watchKey = () =>
      collect(createClient({ addresses }).watchLog({ key: "p/k", fromId: "" }), ({ entry }) =>
        entry ? [entry.value] : [],
      );
    const watchPrefix = (cursor: string) =>
      collect(createClient({ addresses }).watchPrefix({ prefix: "p/", cursor }), ({ entries }) =>
        entries.map(({ value }) => value),
      );
    const { cursor } = await leader.list();

    const open = [watchKey(), watchPrefix(cursor)];
    for (const value of VALUES.slice(0, 2)) await leader.put("p/k", value);
    await until("both have the first values", () =>
      open.every(({ values }) => values.length === 2),
    );
    follower.child.kill("SIGSTOP");
    const opening = [watchKey(), watchPrefix(cursor)];
    for (const value of VALUES.slice(2)) await leader.put("p/k", value);

    for (const { all } of [...open, ...opening]) expect(await all).toEqual(VALUES);
  });
});
