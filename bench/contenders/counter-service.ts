// The counter of `bench actors`. Its argument is the URL to which it attaches. It prints a line at its first call.
import { actor, attach, method } from "hedgerow/client";

let hasServed = false;

const Counter = actor({
  prefix: "counters/",
  initial: { count: 0 },
  methods: {
    add: method([], (counter: { count: number }) => {
      if (!hasServed) console.log("serving");
      hasServed = true;
      return ++counter.count;
    }),
  },
});

await attach(process.argv[2] as string, { actors: [Counter] });
