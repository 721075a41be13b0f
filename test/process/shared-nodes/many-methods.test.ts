// 300 workers, each with 1,200 method names of its own, attach to three nodes beside another service.
import { expect } from "bun:test";
import { actor, attach, connect, method } from "../../../src/client/node.ts";
import { HedgerowError } from "../../../src/errors.ts";
import { atEnd, temporaryFolder } from "../../kit/at-end.ts";
import { serve } from "../../kit/cli/serve-kit.ts";
import { sharedPostgres } from "../../kit/postgres/server.ts";
import { expectWithin, realTimeTests, Stopwatch } from "../../kit/real-time.ts";
import { POSTGRES } from "../stores.ts";

const WORKERS = 300;
const METHODS = 1_200;
const SHOP = {
  "shop/": { initial: { calls: 0 }, onMessage: (state: { calls: number }) => `${++state.calls}` },
};

function actorOf(worker: number) {
  const names = Array.from({ length: METHODS }, (_, i) => `generatedMethod${i}OfWorker${worker}`);
  const methods = Object.fromEntries(names.map((name) => [name, method([], () => worker)]));
  return actor({ prefix: "wide/", initial: {}, methods });
}

POSTGRES.describe("workers with many methods of their own", () => {
  realTimeTests(240_000)(
    "those over their service's limit are refused, and another service's calls all succeed within 500 ms",
    async () => {
      const server = await sharedPostgres();
      const name = `many_methods_${Date.now()}`;
      await server.sql(`CREATE DATABASE ${name}`);
      const store = ["--store", `postgres://postgres@${server.host}/${name}`, "--lease", "5s"];
      const flags = [...store, "--workers", "--state-prefix", "shop/,wide/"];
      const urls: string[] = [];
      for (let i = 0; i < 3; i++) urls.push((await serve(await temporaryFolder(), flags)).url);
      await using _shop = await attach(`${urls[0]}`, { keyStates: SHOP });
      await using client = connect(urls);
      // The first calls wait until the shards have settled, and open the links between the nodes.
      await Bun.sleep(1_000);
      for (let number = 0; number < 50; number++) await client.sendToOwner(`shop/${number}`, "");

      let isAttaching = true;
      const failures: string[] = [];
      let longest = { ms: 0, stalledMs: 0 };
      const calling = (async () => {
        for (let number = 0; isAttaching; number++) {
          const stopwatch = new Stopwatch();
          await client
            .sendToOwner(`shop/${number % 50}`, "")
            .catch((error) => failures.push(error.message));
          const took = stopwatch.read();
          if (took.ms > longest.ms) longest = took;
          await Bun.sleep(10);
        }
      })();
      const accepted: number[] = [];
      const refusals = new Set<string>();
      for (let worker = 0; worker < WORKERS; worker++) {
        try {
          const attached = await attach(`${urls[worker % 3]}`, { actors: [actorOf(worker)] });
          atEnd(() => attached.close());
          accepted.push(worker);
        } catch (error) {
          refusals.add(HedgerowError.from(error).code);
        }
      }
      await Bun.sleep(3_000); // a list that no node can read would now count as lost
      isAttaching = false;
      await calling;
      console.log(
        `${accepted.length} of ${WORKERS} workers have attached; the other service had ${failures.length} failed calls, and its longest took ${Math.round(longest.ms)} ms`,
      );

      expect(failures).toEqual([]);
      expect([...refusals]).toEqual(["too_large"]);
      for (const worker of accepted) {
        const call = JSON.stringify({ method: `generatedMethod7OfWorker${worker}`, args: [] });
        expect(Buffer.from(await client.sendToOwner(`wide/${worker}`, call)).toString()).toContain(
          `${worker}`,
        );
      }
      await using _second = await attach(`${urls[1]}`, { keyStates: SHOP });
      expectWithin("the other service's longest call", longest, 500);
    },
  );
});
