import { expect, test } from "bun:test";
import { connect } from "../../../src/client/node.ts";
import { silentLogger } from "../../../src/observe/logger.ts";

test.each([
  ["http://ada:secret@127.0.0.1:1", 1],
  ["http://ada@127.0.0.1:1", 1],
  ["http://127.0.0.1:1/@prefix", 0],
])("the address %s gets %d warnings about credentials, which show none", async (url, count) => {
  const warnings: unknown[] = [];
  const logger = { ...silentLogger, warn: (...line: unknown[]) => void warnings.push(line) };
  await connect(["http://127.0.0.1:1", url], { logger }).close();
  expect(warnings).toEqual(Array(count).fill([expect.stringContaining("user or password")]));
  expect(JSON.stringify(warnings)).not.toMatch(/ada|secret/);
});
