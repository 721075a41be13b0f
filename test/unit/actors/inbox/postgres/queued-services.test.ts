// Queued calls whose handlers run outside the node: in an attached process, or behind `--on-key`.
import { expect, test } from "bun:test";
import { createServer } from "node:http";
import { attach } from "../../../../../src/client/index.ts";
import { atEnd, temporaryFolder } from "../../../../kit/at-end.ts";
import { serve, startProcess } from "../../../../kit/cli/serve-kit.ts";
import { freePort, freePortRange } from "../../../../kit/ports.ts";
import { describeWithPostgres } from "../../../../kit/postgres/rule.ts";
import { until } from "../../../../kit/wait.ts";
import { lists, listsDatabase } from "./kit.ts";

describeWithPostgres("queued calls outside the library", () => {
  test("with `dev --store`, an attached process gets the calls that have waited for it", async () => {
    const { url, queue, drained, itemsOf } = await listsDatabase();
    const port = freePortRange(2);
    const ports = ["--nodes", "1", "--http-port", `${port}`, "--peer-port", `${port + 1}`];
    startProcess(
      ["dev", ...ports, "--store", url, "--state-prefix", "lists/"],
      await temporaryFolder(),
    );
    for (const item of ["1", "2"]) await queue("lists/a", item);
    const address = `http://127.0.0.1:${port}`;
    await until("the node listens", () => fetch(`${address}/livez`).catch(() => null));
    const attached = await attach(address, { keyStates: { "lists/": lists() } });
    atEnd(() => attached.close());
    await drained();
    expect(await itemsOf("lists/a")).toEqual([1, 2]);
  });

  test("a callback that is down uses no attempt, and one that breaks its connection stops after three", async () => {
    const { url, queue, rowWith, itemsOf } = await listsDatabase();
    const port = freePort();
    const id = await queue("lists/crash", "1");
    await serve(await temporaryFolder(), [
      "--store",
      url,
      "--state-prefix",
      "lists/",
      "--on-key",
      `http://127.0.0.1:${port}/`,
    ]);
    expect(await rowWith("error")).toMatchObject({ attempts: 0 });

    const crashes: unknown[] = [];
    const service = createServer(({ headers, socket }, response) => {
      if (headers["hedgerow-id"] !== id) return void response.end('{"state": {"items": [2]}}');
      crashes.push(headers["hedgerow-attempt"]);
      socket.destroy();
    }).listen(port, "127.0.0.1");
    atEnd(() => void service.close());
    expect(await rowWith("stopped")).toMatchObject({ attempts: 0, unended: 3 });
    expect(crashes).toEqual(["1", "2", "3"]);
    await queue("lists/a", "2");
    expect(await until(() => itemsOf("lists/a"))).toEqual([2]);
  });
});
