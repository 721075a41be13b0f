// The worker of `bench activities` in Node. Its argument is a node's URL. bench/cases/activities/activity-bed.ts has its output.
import { actor, attach, method } from "hedgerow/client";

const Order = actor({
  prefix: "orders/",
  initial: { ended: 0 },
  methods: {
    ping: method([], () => null),
    begin: method([String], (_order, step, text) => void step.start("work", text)),
  },
  activities: {
    work: {
      input: String,
      maxConcurrent: 500,
      run(_activity, text) {
        console.log(text.slice(0, text.indexOf(" ")), performance.timeOrigin + performance.now());
      },
      done: (order) => void order.ended++,
    },
  },
});

await attach(process.argv[2] as string, { actors: [Order] });
console.log("ready");
