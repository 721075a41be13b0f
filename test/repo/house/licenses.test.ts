import { expect, test } from "bun:test";
import { join } from "node:path";
import { BUN_NOTICE, licensesOf } from "../../../scripts/release/licenses.ts";

const MANUAL_PAGE = join(
  import.meta.dir,
  "../../../node_modules/bun-types/docs/project/license.mdx",
);

test("the notice of Bun is that of its installed manual", async () => {
  expect(await Bun.file(BUN_NOTICE).text()).toBe(await Bun.file(MANUAL_PAGE).text());
});

test("each library in Bun has either its notice or the address of its source", async () => {
  const file = licensesOf([]).find(({ path }) => path === "THIRD-PARTY-LICENSES");
  const text = new TextDecoder().decode(file?.data);
  const rows = (await Bun.file(MANUAL_PAGE).text()).match(/^\|.*\]\(http.*$/gm) ?? [];
  expect(rows.length).toBeGreaterThan(40);
  for (const row of rows) {
    const [, name] = /\[`?(.*?)`?\]/.exec(row) ?? [];
    const places = [`\n${name}, in Bun\n`, `\n- ${name}: https://`];
    expect(
      places.filter((place) => text.includes(place)),
      name,
    ).toHaveLength(1);
  }
  expect(text).toContain("by the Brotli Authors");
});
