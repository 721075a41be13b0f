import { expect, test } from "bun:test";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { atEnd } from "../../../kit/at-end.ts";
import { PYTHON_TOOL } from "../../../kit/python.ts";
import {
  RELEASE_104A0BD9,
  RELEASE_DD91C41B,
  RELEASES_WITHOUT_BATCHES,
  type Release,
} from "../../../kit/released.ts";

/** Runs the test of released_node.py whose name contains `part`. */
async function expectPytestToPass(release: Release, part: string): Promise<void> {
  const folder = await mkdtemp(join(tmpdir(), "hedgerow-python-"));
  atEnd(() => rm(folder, { recursive: true }));
  const binary = join(folder, "hedgerow");
  const program = `"${process.execPath}" "${await release.extract(folder)}"`;
  await writeFile(binary, `#!/bin/sh\nexec ${program} "$@"\n`, { mode: 0o755 });
  const env = { ...process.env, TEST_RELEASED_BINARY: binary };
  const pytest = Bun.$`${PYTHON_TOOL} pytest -q -n0 tests/released_node.py -k ${part}`;
  expect(await pytest.env(env).nothrow().text()).toContain("\n1 passed");
}

test("at a node of 104a0bd9 the Python client has that node's calls, and the others fail with not_supported", async () => {
  await expectPytestToPass(RELEASE_104A0BD9, "not_supported");
}, 180_000);

test("at a node of 0.6.0 the Python client runs actors, and refuses one with a version", async () => {
  await expectPytestToPass(RELEASE_DD91C41B, "refuses_a_version");
}, 180_000);

for (const release of RELEASES_WITHOUT_BATCHES) {
  test(`at a node of ${release.name} the Python client's concurrent calls go singly, also with a read-only token`, async () => {
    await expectPytestToPass(release, "go_singly");
  }, 180_000);
}
