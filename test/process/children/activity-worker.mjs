// A process whose activity returns a moment after SIGTERM. Arguments: `attach URL`, or `library STORE`.
import { once } from "node:events";

const [kind, address] = process.argv.slice(2);
const { actor, method, attach, Hedgerow } = await (kind === "attach"
  ? import("hedgerow-client")
  : import("../../../src/index.ts"));

const Job = actor({
  prefix: "jobs/",
  initial: { results: [] },
  methods: { start: method([String], (_job, step, name) => step.start(name)) },
  activities: {
    wait: {
      async run({ signal }) {
        console.log("running");
        await once(process.stdin, "data");
        return signal.aborted ? "aborted" : "in its grace";
      },
      done: (job, _step, result) => job.results.push(result),
    },
  },
});

if (kind === "attach") await attach(address, { actors: [Job], closeOnSignal: true });
else
  await Hedgerow.start({
    store: address,
    actors: [Job],
    shards: 3,
    address: "127.0.0.1:0",
    lease: "60s",
  });
console.log("started");
