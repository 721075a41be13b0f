import { expect, test } from "bun:test";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { atEnd } from "../../kit/at-end.ts";
import { PYTHON_TOOL } from "../../kit/python.ts";
import { RELEASE_104A0BD9 } from "../../kit/released.ts";

test("at a node of 104a0bd9 the Python client has that node's calls, and the others fail with not_supported", async () => {
  const folder = await mkdtemp(join(tmpdir(), "hedgerow-python-"));
  atEnd(() => rm(folder, { recursive: true }));
  const binary = join(folder, "hedgerow");
  const program = `"${process.execPath}" "${await RELEASE_104A0BD9.extract(folder)}"`;
  await writeFile(binary, `#!/bin/sh\nexec ${program} "$@"\n`, { mode: 0o755 });
  const env = { ...process.env, TEST_RELEASED_BINARY: binary };
  const pytest = Bun.$`${PYTHON_TOOL} pytest -q -n0 tests/released_node.py`.env(env).nothrow();
  expect(await pytest.text()).toContain("\n2 passed");
}, 180_000);
