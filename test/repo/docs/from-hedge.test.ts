import { expect } from "bun:test";
import { connect } from "../../../src/client/index.ts";
import { serve } from "../../kit/cli/serve-kit.ts";
import { until } from "../../kit/wait.ts";
import { testProgram } from "./test-program.ts";

const PAGE = "docs/operate/from-hedge.md";

testProgram(PAGE, "attach", "leads, replies, and knows the members", async (page) => {
  const { url } = await serve(page.folder, ["--attach"]);
  const program = await page.start({ url });
  for (const line of ["members: 1", "tenant-1 is here: true", "leader here: true"]) {
    await until(line, () => program.stdout.includes(`${line}\n`), 60_000);
  }
  await using cluster = connect([url]);
  const text = (data: Uint8Array) => new TextDecoder().decode(data);
  expect(text(await cluster.send("Ada"))).toBe("hello Ada");
  expect((await cluster.get("greeted"))[0]?.value).toBe("Ada");
  const replies = await cluster.broadcast("news");
  expect(replies.map((reply) => "data" in reply && text(reply.data))).toEqual(["broadcast news"]);
  await page.stop(program);
});
