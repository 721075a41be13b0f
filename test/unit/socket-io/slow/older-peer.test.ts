// The adapter with older versions of socket.io-adapter, which Socket.IO's range allows.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { temporaryFolder } from "../../../kit/at-end.ts";

const ENTRY = join(import.meta.dir, "../../../../src/socket-io/index.ts");
const IN_MEMORY = join(require.resolve("socket.io-adapter"), "../in-memory-adapter.js");

/** Imports the entry in Node, beside a peer with this source. Returns the error output. */
async function importBeside(peerSource: string): Promise<string> {
  const folder = await temporaryFolder();
  await Bun.write(join(folder, "node_modules/socket.io-adapter/index.js"), peerSource);
  const options = {
    target: "node",
    external: ["socket.io-adapter"],
    naming: "entry.mjs",
  } satisfies Partial<Bun.BuildConfig>;
  await Bun.build({ entrypoints: [ENTRY], outdir: folder, ...options });
  return Bun.spawnSync(["node", "entry.mjs"], { cwd: folder }).stderr.toString();
}

test("the entry loads with a peer that has no cluster adapter, such as 2.5.2", async () => {
  const source = `exports.Adapter = require(${JSON.stringify(IN_MEMORY)}).Adapter`;
  expect(await importBeside(source)).toBe("");
});

test.each([
  ["2.3", "exports.Adapter = class {}"],
  ["1.1", "module.exports = function Adapter() {}"],
])("with a peer like %s, the error names the version to install", async (_, source) => {
  expect(await importBeside(source)).toContain("install socket.io@4.8 and socket.io-adapter@2.5");
});
