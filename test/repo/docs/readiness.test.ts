// A release adds an actor, and nobody adds its prefix.
import { expect } from "bun:test";
import { connect, textOf } from "../../../src/client/index.ts";
import { cli } from "../../kit/cli/cli-kit.ts";
import { serve } from "../../kit/cli/serve-kit.ts";
import { freePort } from "../../kit/ports.ts";
import { failureOf, until } from "../../kit/wait.ts";
import { testProgram } from "./test-program.ts";

const WAIT_MS = 60_000;
const FIX = "add it with `hedgerow states add likes/`";

testProgram(
  "docs/operate/deploy.md",
  "readiness",
  "a missing prefix stops no other actor, is named everywhere, and keeps the pod unready until it is added",
  async (page) => {
    const node = await serve(page.folder, [
      "--attach",
      "--state-prefix",
      "visits/",
      "--shards",
      "7",
    ]);
    const port = freePort();
    const service = await page.start({ url: node.url, port });
    await using cluster = connect(node.url, { timeoutMs: WAIT_MS });
    const add = async (key: string) =>
      textOf(await cluster.sendToOwner(key, JSON.stringify({ method: "add", args: [] })));
    const probe = (path: string) =>
      fetch(`http://127.0.0.1:${port}${path}`).then(
        ({ status }) => status,
        () => "closed",
      );
    const run = (...words: string[]) => cli([...words, "--server", node.url]);

    await until("the service logs the prefix", () => service.stderr.includes(FIX), WAIT_MS);
    await until("the service listens", async () => (await probe("/live")) === 200, WAIT_MS);
    expect([await add("visits/1"), await probe("/ready")]).toEqual(["1", 503]);
    expect(await failureOf(add("likes/1"))).toMatchObject({
      code: "no_handler",
      message: expect.stringContaining(FIX),
    });
    expect(node.process.stderr).toContain(FIX);
    expect(await run("doctor")).toMatchObject({ code: 1, stdout: expect.stringContaining(FIX) });

    await run("states", "add", "likes/");
    expect(await add("likes/1")).toBe("1");
    await until("the service is ready", async () => (await probe("/ready")) === 200, WAIT_MS);
    expect((await run("doctor")).stdout).not.toContain("likes/");

    const logged = service.stderr.length;
    node.process.child.kill("SIGKILL");
    const hasNoticed = () => /trying again|waits for its node/.test(service.stderr.slice(logged));
    await until("the service notices the outage", hasNoticed, WAIT_MS);
    expect(await probe("/ready")).toBe(200);
    service.child.kill("SIGTERM");
    await service.ended();
  },
);
