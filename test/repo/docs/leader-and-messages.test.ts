import { expect } from "bun:test";
import { connect } from "../../../src/client/index.ts";
import type { Process } from "../../kit/cli/process-kit.ts";
import { serve } from "../../kit/cli/serve-kit.ts";
import { until } from "../../kit/wait.ts";
import { otherNodesFlags } from "./serve-flags.ts";
import { testProgram } from "./test-program.ts";

const PAGE = "docs/guide/leader-and-messages.md";

const START_MS = 60_000;

const text = (data: Uint8Array): string => new TextDecoder().decode(data);
const hasWorked = ({ stdout }: Process): boolean => stdout === "removing expired sessions\n";

testProgram(PAGE, "service", "one of two leads and replies, and then the other", async (page) => {
  const { url } = await serve(page.folder, otherNodesFlags(PAGE));
  await using cluster = connect(url);
  const both = await Promise.all([page.start({ url }), page.start({ url })]);
  const first = await until("one leads", () => both.find(hasWorked), START_MS);
  const second = both.find((service) => service !== first) as Process;
  expect(text(await cluster.send("Ada"))).toBe("hello Ada");
  const replies = await cluster.broadcast("user-1");
  expect(replies.map((reply) => "data" in reply && text(reply.data))).toEqual(["dropped"]);
  expect(second.stdout).toBe("");

  await page.stop(first);
  await until("the second leads", () => hasWorked(second));
  expect(text(await cluster.send("Bob"))).toBe("hello Bob");
  expect(await cluster.getEntry("greeted")).toMatchObject({ value: "Bob" });
  await page.stop(second, "SIGINT");
});

testProgram(
  PAGE,
  "service",
  "with the library, one of two works, and then the other",
  async (page) => {
    const pods = await Promise.all([page.startAsLibrary(), page.startAsLibrary()]);
    const leader = await until("a leader", () => pods.find(hasWorked), START_MS);
    const node = await page.node({ passive: true });
    expect(text(await node.send("Ada"))).toBe("hello Ada");
    expect(pods.filter(hasWorked)).toHaveLength(1);
    leader.child.kill("SIGTERM");
    await until("the next leader", () => pods.every(hasWorked));
  },
  "js",
);

testProgram(PAGE, "send", "prints the replies, and a member's error", async (page) => {
  let fails = false;
  const node = await page.node({
    onSend: (data) => `the leader got ${data.length} bytes`,
    onBroadcast(data) {
      if (fails) throw new Error("no cache");
      return `dropped ${new TextDecoder().decode(data)}`;
    },
  });
  expect(await page.run()).toBe(`the leader got 3 bytes\n${node.address} dropped user-1\n`);
  fails = true;
  expect(await page.run()).toMatch(/\n127\.0\.0\.1:\d+ .*no cache/);
});

testProgram(PAGE, "streams", "gets a reply to each message", async (page) => {
  expect(await page.run()).toBe("1 bytes\n1 bytes\n2 bytes\n");
});

testProgram(PAGE, "stream", "its own handler replies in upper case", async (page) => {
  const { url } = await serve(page.folder, otherNodesFlags(PAGE));
  expect(await page.run({ url })).toBe("ONE\nTWO\n");
});

testProgram(PAGE, "batches", "sends all items again after a failed stream", async (page) => {
  let received = 0;
  await page.node({
    async *onStream(messages) {
      for await (const message of messages) {
        if (++received === 2) throw new Error("failing on purpose");
        yield message;
      }
    },
  });
  expect(await page.run()).toBe("[b'one', b'two', b'three']\n");
});
