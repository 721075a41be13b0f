// The service of `bench inbox`. Its arguments are its node's URL, and "next" for the version that has the method `late`.
// It prints each call's number and the time of its start.
import { actor, attach, Integer, method } from "hedgerow/client";

const [, , url, version] = process.argv;
/** Longer than the case that counts these handlers, and shorter than their timeout. */
const SLOW_MS = 25_000;

function count(counter: { count: number }, _step: unknown, call: number): void {
  console.log(`${call} ${performance.timeOrigin + performance.now()}`);
  counter.count++;
}

const Counter = actor({
  prefix: "counters/",
  initial: { count: 0 },
  methods: {
    add: method([Integer], count),
    slow: method([Integer], async (counter: { count: number }, step, call) => {
      count(counter, step, call);
      await new Promise((resolve) => setTimeout(resolve, SLOW_MS));
    }),
    ...(version === "next" && { late: method([Integer], count) }),
  },
});

const node = await attach(url as string, { actors: [Counter] });
process.on("SIGTERM", () => void node.close().then(() => process.exit(0)));
