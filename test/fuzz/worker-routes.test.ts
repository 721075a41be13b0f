import { expect } from "bun:test";
import { WorkerService } from "../../src/gen/hedgerow/v1/workers_pb.ts";
import { decode, encode } from "../../src/rpc/codec.ts";
import { ProcessStateHandlers } from "../../src/attach/state-handlers.ts";
import { StateHandlerSchema } from "../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { create } from "@bufbuild/protobuf";
import { PrefixWorkers } from "../../src/actors/workers/prefix-workers.ts";
import { serverOf, WorkerStory } from "../simulation/workers/worker-story.ts";
import { expectTyped } from "./kit/errors.ts";
import { mutateJson } from "./kit/json.ts";
import { hostileBytes } from "./kit/messages.ts";
import { rounds, test } from "./kit/rounds.ts";

const MESSAGES = 150;

test("any message to a route for workers gets a response or an error, and steps continue", async () => {
  const succeeded = new Set<string>();
  await rounds(8, (prng) => {
    const story = new WorkerStory({}, {}, prng.seed);
    story.addWorker();
    const addresses = story.running.map(({ address }) => address);
    const workers = story.running.flatMap((node) => [...serverOf(node).home.all()]);
    const plausible = {
      node: addresses,
      owner: addresses,
      worker: workers.map(({ id }) => id),
      attachment: workers.map(({ attachment }) => attachment.id),
      run: ["run", "another"],
      key: ["games/fuzzed"],
      prefix: ["games/"],
      sequence: [1n],
      timeout_ms: [1, 100],
      wait_ms: [0, 100],
      waited_ms: [0, 2_000],
    };
    let open = 0;
    const wrong: unknown[] = [];
    for (let i = 0; i < MESSAGES; i++) {
      const { method, handle } = prng.pick(serverOf(prng.pick(story.running)).routes);
      const bytes = hostileBytes(prng, method.input, plausible);
      const what = `${method.name} of ${Buffer.from(bytes).toString("hex").slice(0, 400)}`;
      const call = async () => handle(decode(method.input, bytes), { timeoutMs: 5_000 });
      const accept = (response: unknown) => {
        encode(method.output, response as Record<string, unknown>);
        succeeded.add(method.name);
      };
      open++;
      call()
        .then(accept, (error: unknown) => expectTyped(error, what))
        .catch((error: unknown) => wrong.push(error))
        .finally(() => open--);
      story.pass(prng.chance(0.1) ? prng.int(500) : 0);
    }
    story.until("all calls have ended", 60_000, () => open === 0);
    expect(wrong).toEqual([]);
    expect(story.send("games/after", "move")).toBe("1");
  });
  expect([...succeeded].sort()).toEqual(WorkerService.methods.map(({ name }) => name).sort());
});

test("any message fits a worker while the workers' methods differ", async () => {
  const groups = [["open"], ["open", "close"]].map((names) => {
    const handler = create(StateHandlerSchema, { prefix: "games/", methods: { names } });
    const handlers = new ProcessStateHandlers([handler]);
    return { home: "home", handlers, signature: names.join(), ids: [names.length] };
  });
  const workers = new PrefixWorkers("games/", groups, []);
  const fitting = (message: string) =>
    workers.fitting({ prefix: "games/", state: null, alarmAt: null, data: Buffer.from(message) });
  const call = '{"args":[],"method":"close"}';
  expect(fitting(call)).toEqual(groups.slice(1));
  await rounds(500, (prng) => expect(fitting(mutateJson(prng, call))).not.toBeEmpty());
});
