import { expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { join } from "node:path";

const ROOT = join(import.meta.dir, "../../..");

const PAGES = ["docs/internals/architecture.md", "src/README.md"];

test("every file and folder that the architecture and the map of the source name exists", async () => {
  const text = (await Promise.all(PAGES.map((page) => Bun.file(join(ROOT, page)).text()))).join("");
  const paths = [...text.matchAll(/`([a-z][\w/-]*\/(?:[a-z][\w.-]*\.(?:ts|proto))?)`/g)];
  expect(paths.length).toBeGreaterThan(100);
  const missing = paths
    .map(([, path = ""]) => path)
    .filter((path) => !existsSync(join(ROOT, "src", path)) && !existsSync(join(ROOT, path)));
  expect(missing).toEqual([]);
});
