// The tests of a release's Python client, with only the client or only the nodes replaced by today's.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { $ } from "bun";
import { installPythonClient } from "../../../kit/python.ts";
import { describeClientPairs, TIMEOUT_MS } from "../client-pairs.ts";

/** Today's client refuses what this test does, and "Upgrading" has the step. */
const SECOND_DECLARATION = "test_a_schedules_second_declaration_warns_unless_the_first_has_ended";

describeClientPairs(({ prepare }) => {
  test(
    "in Python",
    async () => {
      const { released, clientRoot } = await prepare("clients/python");
      const filter = clientRoot === released ? [] : ["-k", `not ${SECOND_DECLARATION}`];
      const tested =
        await $`${await installPythonClient()} -m pytest -q -n2 -p no:hedgerow ${filter} tests/test_threads.py tests/test_asyncio.py`
          .cwd(join(released, "clients/python"))
          .env({ ...process.env, PYTHONPATH: join(clientRoot, "clients/python/src") })
          .nothrow()
          .text();
      expect(tested).toMatch(/^\d\d passed in /m);
    },
    TIMEOUT_MS,
  );
});
