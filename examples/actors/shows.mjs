// Version 2 of an actor: its field `revenue` is now `takings`, and `sell` has a new parameter. Needs `hedgerow dev` and zod.
import { actor, attach, Integer, method } from "hedgerow-client";
import { z } from "zod";

const Show = actor({
  prefix: "shows/",
  initial: { takings: 0 },
  version: 2,
  migrate(show, storedVersion) {
    // A state may be older than the field.
    if (storedVersion < 2 && "revenue" in show) {
      show.takings = show.revenue;
      delete show.revenue;
    }
    return show;
  },
  methods: {
    sell: method([Integer, z.int().default(1)], (show, _step, cents, seats) => {
      show.takings += cents * seats;
      return show.takings;
    }),
  },
});

await attach("http://127.0.0.1:9090", { actors: [Show], closeOnSignal: true });
