import { expect, test } from "bun:test";
import { join } from "node:path";
import { examples } from "../../../src/cli/dev/view.ts";

const read = (page: string) => Bun.file(join(import.meta.dir, "../../..", page)).text();

test("the README shows the requests that dev shows", async () => {
  expect(await read("README.md")).toContain(
    `\`\`\`sh\n${examples([9090, 9091, 9092]).join("\n")}\n\`\`\``,
  );
});
