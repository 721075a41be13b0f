// A handler asks for the erasure of its own actor, which must wait for that handler.
import { expect, setDefaultTimeout, test } from "bun:test";
import { join } from "node:path";
import type { ActorEraser } from "../../src/api/actor-eraser.ts";
import { attach } from "../../src/client/node.ts";
import { actor, Integer, method, silentLogger } from "../../src/index.ts";
import { atEnd, temporaryFolder } from "../kit/at-end.ts";
import { serve } from "../kit/cli/serve-kit.ts";
import { STALL_PROOF, start } from "../kit/started.ts";
import { failureOf } from "../kit/wait.ts";

setDefaultTimeout(180_000);

const HOUR_MS = 3_600_000;
const SELF_WAIT = {
  code: "conflict",
  message: expect.stringMatching(/"users\/1" waits for the handler .*delete\(\).*another actor/),
};

async function startUsers(kind: "library" | "attached") {
  const erasure = Promise.withResolvers<unknown>();
  const erase: ActorEraser["eraseActor"] = async (key, options) =>
    await node.eraseActor(key, options);
  const User = actor({
    prefix: "users/",
    initial: { timeoutMs: 0 },
    methods: {
      eraseByAlarm: method([Integer], (user, step, timeoutMs) => {
        user.timeoutMs = timeoutMs;
        step.setAlarm(0);
      }),
      eraseAfterwards: method((user, step) => {
        user.timeoutMs = 1;
        erasure.resolve(erase(step.key, { timeoutMs: 60_000 }));
      }),
      erase: method([String], async (_user, _step, key) => {
        await erase(key, { timeoutMs: 5_000 });
      }),
      askToErase: method([String], async (_user, step, id): Promise<void> => {
        await step.node.actor(User, id).erase(step.key);
      }),
    },
    async onAlarm({ timeoutMs }, step) {
      try {
        erasure.resolve(await erase(step.key, { timeoutMs }));
      } catch (error) {
        erasure.resolve(error);
      }
    },
  });
  const folder = await temporaryFolder();
  const options = { actors: [User], logger: silentLogger };
  const startAttached = async () => {
    const { url } = await serve(folder, ["--state-prefix", "users/", "--lease", "60s"]);
    const client = await attach(url, { ...options, timeoutMs: 60_000 });
    atEnd(() => client.close());
    return client;
  };
  const store = `sqlite:${join(folder, "hedgerow.db")}`;
  const node: Awaited<ReturnType<typeof start | typeof attach>> = await (kind === "library"
    ? start({ ...STALL_PROOF, ...options, store, address: "127.0.0.1:0", shards: 7 })
    : startAttached());
  return { user: node.actor(User, "1"), node, erasure: erasure.promise };
}

test.each([
  ["library", "at once", HOUR_MS],
  ["attached", "before its timeout", 5_000],
] as const)("%s: an awaited erasure fails %s, with the cause and the fix", async (kind, _, ms) => {
  const { user, node, erasure } = await startUsers(kind);
  await user.eraseByAlarm(ms);
  expect(await erasure).toMatchObject(SELF_WAIT);
  expect(await node.getEntry("users/1")).toBeDefined();
});

test("an erasure that a handler awaits through another actor fails in the same way", async () => {
  const { user } = await startUsers("library");
  expect(await failureOf(user.askToErase("2"))).toMatchObject({ message: SELF_WAIT.message });
});

test.each(["library", "attached"] as const)(
  "%s: an erasure that is not awaited follows the step",
  async (kind) => {
    const { user, node, erasure } = await startUsers(kind);
    await user.eraseAfterwards();
    expect(await erasure).toMatchObject({ hadState: true });
    expect(await node.getEntry("users/1")).toBeUndefined();
  },
);
