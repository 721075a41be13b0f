// The tests of a release's Python client, with only the client or only the nodes replaced by today's.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { $ } from "bun";
import { installPythonClient } from "../../../kit/python.ts";
import { describeClientPairs, TIMEOUT_MS } from "../client-pairs.ts";

describeClientPairs(({ prepare }) => {
  test(
    "in Python",
    async () => {
      const { released, clientRoot } = await prepare("clients/python");
      const tested =
        await $`${await installPythonClient()} -m pytest -q -n2 -p no:hedgerow tests/test_threads.py tests/test_asyncio.py`
          .cwd(join(released, "clients/python"))
          .env({ ...process.env, PYTHONPATH: join(clientRoot, "clients/python/src") })
          .nothrow()
          .text();
      expect(tested).toMatch(/^\d\d passed in /m);
    },
    TIMEOUT_MS,
  );
});
