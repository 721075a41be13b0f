// The actors of `bench actors`, for its service and its callers.
import { setTimeout as sleep } from "node:timers/promises";
import { actor, method, Rejected } from "hedgerow/client";

const SLOW_MS = 10;
const PADDING = "x".repeat(60_000);

interface Counter {
  count: number;
  padding: string;
}

const definition = {
  initial: { count: 0, padding: "" },
  methods: {
    add: method([], (counter: Counter) => ++counter.count),
    addLarge: method([], (counter: Counter) => {
      counter.padding = PADDING;
      return ++counter.count;
    }),
    addSlowly: method([], async (counter: Counter) => {
      await sleep(SLOW_MS);
      return ++counter.count;
    }),
    read: method([], (counter: Counter) => counter.count),
    reject: method([], (): number => {
      throw new Rejected("always");
    }),
  },
};

/** The release 0.11.0 refuses the option `pure`. */
const pure = process.env.BENCH_LACKS_PURE ? {} : { pure: true };

export const COUNTERS = {
  pure: actor({ ...definition, ...pure, prefix: "counters/" }),
  plain: actor({ ...definition, prefix: "plain/" }),
};
