// Streams and spill stores through nginx in HTTP/1.1, which buffers each request, and limits its body to 1 MiB.
import { expect, test } from "bun:test";
import type { Node } from "../process/processes.ts";
import { BulkDriver } from "./bulk-trial/bulk-driver.ts";
import { PAIRS } from "./bulk-trial/drivers.ts";
import { checkEchoes } from "./bulk-trial/echo.ts";
import { digestOf, ITEMS_PER_MB, items } from "./bulk-trial/items.ts";
import {
  startAttachNodes,
  startLeadingHandler,
  startSpillNodes,
  TIMEOUT_MS,
} from "./bulk-trial/scene.ts";
import { RealProxy } from "./proxy-kit.ts";
import { LANGUAGES } from "./watch-trial/programs.ts";

/** Starts nginx, and checks that it has its limit. */
async function startNginx(nodes: readonly Node[]): Promise<RealProxy> {
  const http = nodes.map(({ place }) => place.http);
  await using starting = new AsyncDisposableStack();
  // The configuration needs backends for gRPC, which get no calls.
  const proxy = starting.use(
    await RealProxy.start("nginx", { http, grpc: http, limitsBodies: true }),
  );
  const { status } = await fetch(proxy.url, { method: "POST", body: new Uint8Array(2 ** 20 + 1) });
  expect(status).toBe(413);
  starting.move();
  return proxy;
}

test.each(PAIRS)(
  "behind nginx %s gets the echoes of %s, or too_large",
  async (senderLanguage, handlerLanguage) => {
    const cluster = await startAttachNodes("60s");
    await startLeadingHandler(handlerLanguage, cluster);
    await using proxy = await startNginx(cluster.nodes);
    await checkEchoes(await BulkDriver.start(senderLanguage, proxy.url), 200);
  },
  TIMEOUT_MS,
);

test.each([...LANGUAGES])(
  "behind nginx %s writes a spill store, and reads the same records",
  async (language) => {
    await using proxy = await startNginx(await startSpillNodes(100, 0));
    const driver = await BulkDriver.start(language, proxy.url);
    const count = 50 * ITEMS_PER_MB;
    await driver.call("Open", { store: "trial" });
    await driver.call("Write", { count });
    expect(await driver.call("Read")).toEqual(digestOf(items(count)));
  },
  TIMEOUT_MS,
);
