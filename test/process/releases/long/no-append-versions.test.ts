// Nodes of 104a0bd9 give all values of a noAppend key the same id, and no version.
import { expect, test } from "bun:test";
import { createClient } from "../../../../src/client/index.ts";
import { connect } from "../../../../src/client/node.ts";
import { temporaryFolder } from "../../../kit/at-end.ts";
import { cli } from "../../../kit/cli/cli-kit.ts";
import { PROGRAM } from "../../../kit/cli/process-kit.ts";
import { serve } from "../../../kit/cli/serve-kit.ts";
import { expectCode } from "../../../kit/errors.ts";
import { RELEASE_104A0BD9 } from "../../../kit/released.ts";
import { until } from "../../../kit/wait.ts";

/** Starts a node of 104a0bd9 and a current node. Returns their URLs. */
async function mixedCluster(leader: "older" | "current") {
  const folder = await temporaryFolder();
  const programs = {
    older: [process.execPath, await RELEASE_104A0BD9.extract(folder)],
    current: PROGRAM,
  };
  const urls = { older: "", current: "" };
  for (const name of [leader, leader === "older" ? "current" : "older"] as const) {
    urls[name] = (await serve(folder, [], programs[name])).url;
    const client = createClient({ addresses: urls[name] });
    await until("a leader", async () => (await client.status({})).leader);
  }
  return urls;
}

test("a node of 104a0bd9 leads: a write on a noAppend key's version is refused there, and written once at a current node", async () => {
  const urls = await mixedCluster("older");
  await using older = connect(urls.older);
  await using current = connect(urls.current);
  const cause = `${urls.older} is of an older release`;
  const watch = older.watch("k", { fromId: "" });
  const { version } = await older.put("k", "first", { noAppend: true });
  const write = { noAppend: true, ifVersion: version };

  const refusal = await expectCode(older.put("k", "second", write), "not_supported");
  expect(refusal.message).toContain(cause);
  expect(refusal.current).toBeUndefined();
  expect(await older.get("k")).toMatchObject([{ value: "first", version }]);
  expect(await current.get("k")).toMatchObject([{ version }]);
  expect((await watch.next()).value).toMatchObject({ version });
  await watch.return?.();

  const server = ["--server", urls.older];
  expect((await cli(["get", "k", "--json", ...server])).stdout).toContain(`"${version}"`);
  const put = await cli(["put", "k", "v", "--no-append", `--if-version=${version}`, ...server]);
  expect(put.stderr).toContain(cause);

  await current.put("k", "second", write);
  await expectCode(current.put("k", "third", write), "conflict");
}, 90_000);

test("a current node leads: of two writes on a noAppend key's version through a node of 104a0bd9, one is written", async () => {
  await using older = connect((await mixedCluster("current")).older);
  await older.put("k", "first", { noAppend: true });
  const [entry] = await older.get("k");
  const write = { noAppend: true, ifVersion: entry?.version };
  await older.put("k", "second", write);
  await expectCode(older.put("k", "third", write), "conflict");
}, 90_000);
