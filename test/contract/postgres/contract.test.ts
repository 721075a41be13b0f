import { afterAll, beforeAll, describe } from "bun:test";
import { hasPgBouncer, PgBouncer } from "../../kit/postgres/pooler.ts";
import { describeWithPostgres } from "../../kit/postgres/rule.ts";
import { sharedPostgres } from "../../kit/postgres/server.ts";
import { contract } from "../contract.ts";
import { postgresWorld } from "../postgres-world.ts";

describeWithPostgres("on a server", () => contract("PostgreSQL", () => postgresWorld()));

describeWithPostgres("behind a pooler", () => {
  describe.skipIf(!hasPgBouncer)("in transaction mode", () => {
    let pooler: PgBouncer;
    beforeAll(async () => {
      pooler = await PgBouncer.start(await sharedPostgres());
    });
    afterAll(() => pooler[Symbol.asyncDispose]());
    contract("PgBouncer", () => postgresWorld(pooler.url));
  });
});
