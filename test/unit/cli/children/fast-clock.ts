// For `bun --preload`: sets the wall clock of a node a minute ahead.
import { plugin } from "bun";

const SECONDS = "(words[0] as number) * 1e6";

plugin({
  name: "fast clock",
  setup(build) {
    build.onLoad({ filter: /src\/runtime\/system\.ts$/ }, async ({ path }) => {
      const source = await Bun.file(path).text();
      if (!source.includes(SECONDS)) throw new Error(`${path} reads the wall clock otherwise`);
      return { loader: "ts", contents: source.replace(SECONDS, `60e6 + ${SECONDS}`) };
    });
  },
});
