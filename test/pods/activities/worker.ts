// The worker of WORKER.md for Node.
import { createServer } from "node:http";
import { hostname } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { type Activity, actor, attach, method } from "hedgerow/client";

const [prefix = "", grace] = process.argv.slice(2);
const pod = hostname();

async function run({ key, node, signal }: Activity): Promise<string> {
  const own = node.actor(Work, key.slice(prefix.length));
  for (let isFirst = true; ; isFirst = false) {
    const endsAt = await own.poll(pod, isFirst);
    if (endsAt > 0 && Date.now() >= endsAt) return pod;
    await sleep(500, undefined, { signal });
  }
}

const Work = actor({
  prefix,
  initial: { attempts: [] as string[], results: [] as string[], ends_at: 0 },
  methods: {
    start: method([], (_state, step) => void step.start("work")),
    end: method([Number], (state, _step, atMs) => {
      state.ends_at = atMs;
    }),
    poll: method([String, Boolean], (state, _step, from, isFirst) => {
      if (isFirst) state.attempts.push(from);
      return state.ends_at;
    }),
  },
  activities: {
    work: { result: String, run, done: (state, _step, result) => void state.results.push(result) },
  },
});

const { HEDGEROW_SERVER: server = "", HEDGEROW_TOKEN: token } = process.env;
const activityGraceMs = grace === undefined ? undefined : Number(grace);
await attach(server, { token, actors: [Work], activityGraceMs, closeOnSignal: true });
createServer((_, response) => response.end()).listen(3000);
