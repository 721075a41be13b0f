import { expect, test } from "bun:test";
import { join } from "node:path";
import { temporaryFolder } from "../../kit/at-end.ts";
import { cli } from "../../kit/cli/cli-kit.ts";
import { serve, type ServedNode, startProcess } from "../../kit/cli/serve-kit.ts";
import { RELEASE_0BEBC475 } from "../../kit/released.ts";
import { until } from "../../kit/wait.ts";

const FLAGS = ["--shards", "3", "--state-prefix", "subs/", "--lease", "60s"];

test("--keep-history changes nothing beside a node of 0.8.0, and that release starts beside a stored time and imports an export with one", async () => {
  const folder = await temporaryFolder();
  const released = [await RELEASE_0BEBC475.binary()];
  const node = await serve(folder, FLAGS);
  const older = await serve(folder, FLAGS, released);
  const run = ({ url }: ServedNode, words: string) => cli([...words.split(" "), "--server", url]);
  const hasMember = async () => (await run(node, "members")).stdout.includes(older.peer);
  const refusal = (text: string) => ({
    code: 1,
    stdout: "",
    stderr: expect.stringContaining(text),
  });
  await until("the older node is a member", hasMember);

  for (const prefix of ["subs/", "orders/"]) {
    const adding = `states add ${prefix} --keep-history 30d`;
    expect(await run(node, adding)).toEqual(refusal(`${older.peer} has a release before 0.9.0`));
    expect(await run(older, adding)).toEqual(refusal("the node has a release before 0.9.0"));
  }
  expect((await run(node, "states")).stdout).toBe("PREFIX  HISTORY\nsubs/   1m\n");

  older.process.child.kill("SIGTERM");
  await until("the older node has left", async () => !(await hasMember()));
  expect((await run(node, "states add subs/ --keep-history 30d")).code).toBe(0);
  const rolledBack = await serve(folder, FLAGS, released);
  expect((await run(rolledBack, "states add games/")).code).toBe(0);
  expect((await run(node, "states")).stdout).toBe("PREFIX  HISTORY\ngames/  1m\nsubs/   30d\n");

  expect((await run(node, "put subs/1 {}")).code).toBe(0);
  const { stdout: exported } = await run(node, "export");
  expect(exported).toContain("keepHistoryMs");
  await Bun.write(join(folder, "keys.jsonl"), exported);
  const importing = startProcess(
    ["import", "keys.jsonl", "--server", node.url],
    folder,
    {},
    released,
  );
  expect([await importing.ended(), importing.stdout]).toEqual([0, "1 key: 1 unchanged\n"]);
}, 180_000);
