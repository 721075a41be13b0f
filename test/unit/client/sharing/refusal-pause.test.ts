import { expect, test } from "bun:test";
import { checkClientOptions } from "../../../../src/client/client-options.ts";
import { Calls } from "../../../../src/client/transport/calls.ts";
import { webRuntime } from "../../../../src/runtime/web.ts";
import { isBatch } from "./recording-proxy.ts";
import { atOnce, sharingScenes } from "./sharing-kit.ts";

const scene = sharingScenes();

test("a minute after a refusal the client tries batches again", async () => {
  const { proxy, key } = await scene();
  const { clock, random } = webRuntime();
  let skippedMs = 0;
  const runtime = { random, clock: { ...clock, now: () => clock.now() + skippedMs } };
  const calls = new Calls(checkClientOptions({ addresses: proxy.url }), runtime);
  const sharesAfter = async (ms: number) => {
    skippedMs += ms;
    proxy.requests = [];
    await atOnce((i) => calls.get({ key: key(i) }, {}));
    return proxy.batches.length > 0;
  };
  proxy.fault = (request) => (isBatch(request) ? new Response("", { status: 404 }) : undefined);
  expect(await sharesAfter(0)).toBe(true);
  proxy.fault = () => undefined;
  expect(await sharesAfter(30_000)).toBe(false);
  expect(await sharesAfter(30_000)).toBe(true);
});
