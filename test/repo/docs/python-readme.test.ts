import { expect } from "bun:test";
import { connect } from "../../../src/client/index.ts";
import { serve } from "../../kit/cli/serve-kit.ts";
import { until } from "../../kit/wait.ts";
import { testProgram } from "./test-program.ts";

const PAGE = "clients/python/README.md";

testProgram(
  PAGE,
  "attach",
  "leads, counts the messages of each key, and ends at SIGTERM",
  async (page) => {
    const { url } = await serve(page.folder, ["--attach", "--shards", "251"]);
    const program = await page.start({ url });
    await until("it leads", () => program.stdout === "this process leads\n", 60_000);
    await using cluster = connect([url]);
    const count = async (key: string) =>
      new TextDecoder().decode(await cluster.sendToOwner(key, "", { timeoutMs: 60_000 }));
    expect([await count("a"), await count("a"), await count("b")]).toEqual(["1", "2", "1"]);
    await page.stop(program);
  },
);

testProgram(PAGE, "offline-key", "plays a move and its alarm without a node", async (page) => {
  expect(await page.run()).toBe("Game(player='o') 20.0\nGame(player='x')\n");
});
