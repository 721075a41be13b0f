// What a dump of PostgreSQL has of an erased actor. The test waits for the leader's erasure, which takes over a minute.
import { expect, test } from "bun:test";
import { actor, method, silentLogger } from "../../../src/index.ts";
import { cli } from "../../kit/cli/cli-kit.ts";
import { describeWithPostgres } from "../../kit/postgres/rule.ts";
import { findPostgres, PostgresServer } from "../../kit/postgres/server.ts";
import { STALL_PROOF, start } from "../../kit/started.ts";
import { until } from "../../kit/wait.ts";

const DAY_MS = 86_400_000;
/** The time after which a dump must have none of the values. */
const ERASED_MS = 120_000;
const IDS = ["1", "10", "1/x"];

/** Its address reaches the state, the history, the reply of a call with an id, and the errors of both kinds of alarms. */
const Customer = actor({
  prefix: "subs/",
  initial: { address: "" },
  methods: {
    move: method([String], (customer, step, address) => {
      customer.address = address;
      step.setAlarm(0);
      step.setAlarm(0, "mail");
      return address;
    }),
  },
  onAlarm({ address }) {
    throw new Error(`cannot charge ${address}`);
  },
  alarms: {
    mail: {
      firstPauseMs: DAY_MS,
      run({ address }) {
        throw new Error(`cannot reach ${address}`);
      },
    },
  },
});

const addressesOf = (id: string) => [`old-street-of-<${id}>`, `new-street-of-<${id}>`];
/** The texts by which a customer's addresses show in a dump. A reply is stored as base64. */
const markersOf = (id: string) => [
  ...addressesOf(id),
  ...addressesOf(id).map((address) => btoa(JSON.stringify(address))),
  ...["charge", "reach"].map((verb) => `cannot ${verb} old-street-of-<${id}>`),
];

describeWithPostgres("on PostgreSQL", () => {
  test(
    "two minutes after an erasure a dump has none of the actor's values, even with a long history, and all of its neighbors'",
    async () => {
      await using server = await PostgresServer.start();
      const options = { ...STALL_PROOF, store: server.url, address: "127.0.0.1:0", shards: 7 };
      const startNode = () =>
        start({
          ...options,
          http: { listen: "127.0.0.1:0" },
          actors: [Customer],
          logger: silentLogger,
        });
      await using node = await startNode();
      await using _second = await startNode();
      await using _third = await startNode();
      await until("three members", () => node.members().length === 3);
      const run = (...words: string[]) => cli([...words, "--server", node.httpUrl ?? ""]);
      expect(await run("states", "add", "subs/", "--keep-history", "30d")).toMatchObject({
        code: 0,
      });
      const foundIn = async (id: string) => {
        const dump = await Bun.$`${findPostgres()}/pg_dump ${server.url}`.text();
        return markersOf(id).filter((marker) => dump.includes(marker));
      };
      for (const id of IDS) {
        for (const address of addressesOf(id))
          await node.actor(Customer, id).with({ id: address }).move(address);
        expect(await foundIn(id)).toEqual(markersOf(id));
      }

      expect((await run("actor", "erase", "subs/1")).stdout).toContain("2 alarms and 2 ids");
      const deadline = performance.now() + ERASED_MS;
      while ((await foundIn("1")).length > 0 && performance.now() < deadline)
        await Bun.sleep(5_000);
      expect(await foundIn("1")).toEqual([]);
      for (const id of IDS.slice(1))
        expect(await foundIn(id)).toContainValues(markersOf(id).slice(0, 4));
    },
    3 * ERASED_MS,
  );
});
