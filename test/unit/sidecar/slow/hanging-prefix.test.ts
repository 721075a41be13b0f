// A real node before a service in which the handlers of one prefix hang.
import { expect, test } from "bun:test";
import { connect, textOf } from "../../../../src/client/index.ts";
import { atEnd, temporaryFolder } from "../../../kit/at-end.ts";
import { serve } from "../../../kit/cli/serve-kit.ts";
import { StallingClient } from "../../../kit/http/stalling-client.ts";
import { failureOf, until } from "../../../kit/wait.ts";
import { service } from "../kit.ts";

test("300 hanging messages of one prefix delay no message or alarm of another, and a further one gets the cause", async () => {
  const release = Promise.withResolvers<void>();
  const seen = { hung: 0, alarms: 0 };
  const url = service(async (request) => {
    if (request.headers.get("hedgerow-kind") === "alarm") {
      seen.alarms++;
      return Response.json({});
    }
    const { key } = (await request.json()) as { key: string };
    if (key.startsWith("games/"))
      return Response.json({ state: {}, alarmAtMs: Date.now(), reply: "ok" });
    seen.hung++;
    await release.promise;
    return Response.json({});
  });
  const prefixes = ["--state-prefix", "games/", "--state-prefix", "orders/"];
  const node = await serve(await temporaryFolder(), [...prefixes, "--on-key", url.href]);
  const cluster = connect(node.url, { timeoutMs: 100_000 });
  atEnd(() => cluster.close());
  // One connection, and Bun's fetch, carry only 256 calls.
  using first = new StallingClient(node.url);
  using second = new StallingClient(node.url);
  await cluster.sendToOwner("games/1", "x");
  await until("the first alarm", () => seen.alarms === 1);

  const hanging = Promise.all(
    Array.from({ length: 300 }, (_, i) =>
      (i % 2 === 0 ? first : second).call("SendToOwner", { key: `orders/${i}` }),
    ),
  );
  await until("the prefix has its share", () => seen.hung >= 192);
  const error = await failureOf(cluster.sendToOwner("orders/last", "x", { timeoutMs: 5_000 }));
  expect(seen.hung).toBe(192);
  expect(error).toMatchObject({ code: "unavailable" });
  expect(`${error}`).toContain(
    '192 of them for "orders/": end the handlers that hang, or raise --callback-concurrency',
  );
  expect(textOf(await cluster.sendToOwner("games/2", "x"))).toBe("ok");
  await until("the other prefix's alarm", () => seen.alarms === 2);

  release.resolve();
  expect((await hanging).filter(({ error }) => error)).toEqual([]);
});
