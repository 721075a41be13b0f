// The TypeScript client's erasure of an actor, at real nodes.
import { expect, test } from "bun:test";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { attach, connect } from "../../src/client/node.ts";
import { silentLogger } from "../../src/observe/logger.ts";
import { temporaryFolder } from "../kit/at-end.ts";
import { serve } from "../kit/cli/serve-kit.ts";
import { failureOf } from "../kit/wait.ts";
import { Subscription } from "./subscriptions.ts";
import { ALARM_TOKENS } from "./troubled-alarms.ts";

const OPTIONS = { timeoutMs: 60_000, logger: silentLogger, token: ALARM_TOKENS.rw };

async function serveActors(program?: readonly string[]): Promise<string> {
  const folder = await temporaryFolder();
  const tokens = join(folder, "tokens");
  await writeFile(tokens, `rw ${ALARM_TOKENS.rw}\nro ${ALARM_TOKENS.ro}\n`, { mode: 0o600 });
  const flags = ["--state-prefix", "subs/", "--lease", "60s", "--client-token-file", tokens];
  return (await serve(folder, flags, program)).url;
}

test("eraseActor forgets one actor with its alarms and ids, and needs the right to write", async () => {
  const url = await serveActors();
  await using service = await attach(url, { ...OPTIONS, actors: [Subscription] });
  await using reader = connect(url, { ...OPTIONS, token: ALARM_TOKENS.ro });
  const pay = (id: string) => service.actor(Subscription, id).with({ id: "paid" }).pay(5);
  for (const id of ["1", "10"]) await service.actor(Subscription, id).start(3_600_000);
  await service.actor(Subscription, "1").pay(1);
  expect([await pay("1"), await pay("10")]).toEqual([6, 5]);

  expect(await failureOf(reader.eraseActor("subs/1"))).toMatchObject({ code: "forbidden" });
  expect(await service.eraseActor("subs/1")).toEqual({
    found: true,
    hadState: true,
    alarms: 2,
    ids: 1,
  });
  expect(await service.eraseActor("subs/1")).toEqual({
    found: true,
    hadState: false,
    alarms: 0,
    ids: 0,
  });
  expect([await pay("1"), await pay("10")]).toEqual([5, 5]);
  expect(await failureOf(service.eraseActor("plain"))).toMatchObject({ code: "invalid_argument" });
}, 180_000);
