// The way back from shows.mjs: the code of version 1, as version 3. Needs `hedgerow dev`.
import { actor, attach, Integer, method } from "hedgerow-client";

const Show = actor({
  prefix: "shows/",
  initial: { revenue: 0 },
  version: 3,
  migrate(show, storedVersion) {
    if (storedVersion === 2 && "takings" in show) {
      show.revenue = show.takings;
      delete show.takings;
    }
    return show;
  },
  methods: {
    sell: method([Integer], (show, _step, cents) => {
      show.revenue += cents;
      return show.revenue;
    }),
  },
});

await attach("http://127.0.0.1:9090", { actors: [Show], closeOnSignal: true });
