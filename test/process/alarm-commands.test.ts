// `hedgerow alarms` and `doctor` against a program whose alarms fail.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { cli } from "../kit/cli/cli-kit.ts";
import { until } from "../kit/wait.ts";
import { DECLINED, TroubledShop } from "./troubled-alarms.ts";

const RUNBOOK = await Bun.file(join(import.meta.dir, "../../docs/operate/runbook.md")).text();

test("alarms and doctor show late and failed alarms, and the runbook's commands run the failed ones again", async () => {
  const shop = await TroubledShop.start();
  const alarms = (...words: string[]) => cli(["alarms", ...words], { HEDGEROW_SERVER: shop.url });
  const listed = async (...words: string[]) =>
    JSON.parse((await alarms(...words, "--json")).stdout);
  const keysOf = async (...words: string[]) =>
    (await listed(...words)).alarms.map(({ key }: { key: string }) => key);
  await shop.addOneOfEach();
  const cause = {
    text: expect.stringContaining("no handler"),
    count: 1,
    key: "games/7",
    error: expect.stringContaining('"games/"'),
  };
  const prefixes = [
    { prefix: "games/", pending: 1, late: 1, failed: 0, retrying: 0, lateCauses: [cause] },
    { prefix: "orders/", pending: 1, late: 0, failed: 1, retrying: 0 },
  ];
  await until("the leader counts", async () => {
    const [games, orders] = (await listed()).prefixes;
    return games.lateCauses?.[0].error && orders.pending === 1 && orders.failed === 1;
  });
  expect((await listed()).prefixes).toEqual(prefixes);

  const error = expect.stringContaining(DECLINED);
  expect((await listed("list")).alarms).toEqual([
    { key: "games/7", phase: "late", time: expect.stringMatching(/Z$/), attempts: 0, error: null },
    { key: "orders/1", phase: "failed", time: expect.stringMatching(/Z$/), attempts: 10, error },
  ]);
  expect((await alarms()).stdout.split("\n")).toEqual([
    "PREFIX   PENDING  LATE  FAILED  RETRYING",
    "games/   1        1     0       0",
    "orders/  1        0     1       0",
    "",
    expect.stringMatching(/^1 late under games\/, such as "games\/7", since .* no handler/),
    "",
    expect.stringMatching(/^KEY +PHASE +DUE +ATTEMPTS +ERROR$/),
    expect.stringMatching(/^games\/7 +late +\S+Z +0$/),
    expect.stringMatching(`^orders/1 +failed +\\S+Z +10 .*${DECLINED}$`),
    "",
  ]);
  expect(await keysOf("--late")).toEqual(["games/7"]);
  expect(await keysOf("--failed")).toEqual(["orders/1"]);
  expect(await keysOf("--pending")).toEqual(["games/7", "orders/2"]);
  expect(await listed("--prefix", "orders/1")).toMatchObject({
    prefixes: [{ prefix: "orders/" }],
    alarms: [{ key: "orders/1" }],
  });

  // `doctor` waits only a second or two for a node, which a busy machine may exceed.
  const doctor = await until("doctor has the counts", async () => {
    const ran = await cli(["doctor", "--http-addr", new URL(shop.url).host]);
    return / alarms +\d/.test(ran.stdout) ? ran : null;
  });
  expect(doctor.stdout).toMatch(/^FAIL +alarms +1 late under games\/, .* no handler/m);
  expect(doctor.stdout).toMatch(/^FAIL +alarms +1 failed under orders\/: .*alarms retry orders\//m);

  shop.repair();
  const [, script = ""] = /## An alarm is late or failed\n.*?```sh\n(.*?)```/s.exec(RUNBOOK) ?? [];
  let said = "";
  for (const [, words = ""] of script.matchAll(/^hedgerow (.*?) +#/gm))
    said += (await cli(words.split(" "), { HEDGEROW_SERVER: shop.url })).stdout;
  expect(said).toContain(DECLINED);
  expect(said).toEndWith("1 alarm is due again\n");
  await until("the alarm has run", () => shop.charged.has("orders/1"));
  expect(await listed("retry", "orders/")).toEqual({ retried: 0 });
});
