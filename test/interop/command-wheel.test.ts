// The wheel of the command for this machine. test/release tries the files of a whole release.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { $ } from "bun";
import { version } from "../../package.json";
import { writeCommandWheel } from "../../scripts/release/command-wheel.ts";
import { licensesOf } from "../../scripts/release/licenses.ts";
import { TARGETS } from "../../scripts/release/targets.ts";
import { testFolder } from "../kit/cli/process-kit.ts";
import { installPythonClient } from "../kit/python.ts";
import { BINARY } from "../process/processes.ts";

const USES_NODE = `
import hedgerow.testing
with hedgerow.testing.start_node() as node:
    node.client.put("greeting", "hello")
    print(node.client.get("greeting").value)
`;

test("pip installs the command, and a node for tests finds it without the PATH", async () => {
  const folder = await testFolder();
  const target = TARGETS.find(({ platform }) => platform === `${process.platform}-${process.arch}`);
  if (target === undefined) throw new Error("no release is built for this machine");
  const binary = await Bun.file(BINARY).bytes();
  const wheel = await writeCommandWheel(folder, target, binary, licensesOf([]));
  const python = await installPythonClient();
  const prefix = join(folder, "prefix");
  await $`${python} -m pip install --no-index --prefix ${prefix} ${wheel}`.quiet();

  expect(await $`${prefix}/bin/hedgerow --version`.text()).toBe(`${version}\n`);
  const [PYTHONPATH = ""] = new Bun.Glob("lib*/*/site-packages").scanSync({
    cwd: prefix,
    absolute: true,
    onlyFiles: false,
  });
  const env = { PATH: "/missing", PYTHONPATH };
  expect(await $`${python} -c ${USES_NODE}`.env(env).text()).toBe("hello\n");
}, 300_000);
