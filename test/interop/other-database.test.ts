// A service in Python asks whether the nodes read the inbox in which it queues its calls.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { temporaryFolder } from "../kit/at-end.ts";
import { inboxDatabase } from "../kit/postgres/inbox-database.ts";
import { installPythonClient } from "../kit/python.ts";
import { POSTGRES } from "../process/stores.ts";
import { startNode } from "../unit/node/postgres/kit.ts";

const TOKEN = "a-token-with-a-scope-0123456789";
const PROGRAM = `
import sys, psycopg, hedgerow
from hedgerow._actors.inbox_check import find_inbox_problem
database, token, *cases = sys.argv[1:]
with psycopg.connect(database) as connection:
    for address, schema in map(str.split, cases):
        with hedgerow.connect(address, token=token, timeout=60) as cluster:
            print(find_inbox_problem(cluster, connection.cursor(), schema, ["orders/", "unqueued/"]))
`;

POSTGRES.describe("a service without rights in its database, and with a scoped token", () => {
  test("learns that the nodes use another database or schema", async () => {
    const [own, other] = [await inboxDatabase(), await inboxDatabase()];
    const start = async (store: string, inbox = ["orders/"]) => {
      const http = { listen: "127.0.0.1:0", tokens: `scope shop ${TOKEN} call:orders/*` };
      return (await startNode(store, { http, inbox })).node.httpUrl;
    };
    const same = await start(own.url);
    const cases = [
      `${same} hedgerow`,
      `${await start(`sqlite:${join(await temporaryFolder(), "store.db")}`, [])} hedgerow`,
      `${await start(other.url)} hedgerow`,
      `${await start(own.url.replace("=hedgerow", "=staging"))} hedgerow`,
      `${same} staging`,
      `${same} public`,
    ];
    const python = await installPythonClient();
    const output = Bun.$`${python} -c ${PROGRAM} ${own.urlOf(own.serviceRole)} ${TOKEN} ${cases}`;
    const elsewhere = expect.stringContaining("the nodes use another server, database or schema");
    expect((await output.text()).trim().split("\n")).toEqual([
      "None",
      expect.stringMatching(`not PostgreSQL: .*/${own.name}\\?schema=hedgerow$`),
      elsewhere,
      elsewhere,
      elsewhere,
      expect.stringContaining("has no function in the schema public"),
    ]);
  }, 120_000);
});
