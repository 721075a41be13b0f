// The program with a defect: its clients may hold any amount of memory.
import { plugin } from "bun";
import { changedCode } from "../client-trial/drivers.ts";

plugin({
  name: "no budget",
  setup(build) {
    build.onLoad({ filter: /concurrency\/client-memory\.ts$/ }, async ({ path }) => ({
      contents: changedCode(await Bun.file(path).text(), [
        [/LIVE_SHARE = 0\.5/, "LIVE_SHARE = Infinity"],
      ]),
      loader: "ts",
    }));
  },
});
await import("../../../src/main.ts");
