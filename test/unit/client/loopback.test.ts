import { expect, test } from "bun:test";
import { join } from "node:path";
import { httpServer, serving } from "./client-kit.ts";

const CLIENT = join(import.meta.dir, "../../../src/client/index.ts");

test("calls to loopback bypass the environment's proxy", async () => {
  const proxy = httpServer(() => new Response(null, { status: 403 }));
  const script = `
    import { createClient } from ${JSON.stringify(CLIENT)};
    const { node } = await createClient({ addresses: process.argv[1], retries: 0 }).status();
    console.log(node);`;
  const variables = { HTTP_PROXY: proxy.url, http_proxy: proxy.url, NO_PROXY: "", no_proxy: "" };
  const child = Bun.spawn([process.execPath, "-e", script, serving()], {
    env: { ...process.env, ...variables },
    stdout: "pipe",
  });
  expect(await new Response(child.stdout).text()).toBe("10.0.0.1:8080\n");
  expect(proxy.seen.requests).toBe(0);
});
