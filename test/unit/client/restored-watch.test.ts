// A client's watch of a key continues at a node whose database is a restored backup.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { runProgram } from "../../../src/cli/program.ts";
import { connect } from "../../../src/client/node.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { cliKit } from "../../kit/cli/cli-kit.ts";
import { PROGRAM, testFolder } from "../../kit/cli/process-kit.ts";
import { expectCode } from "../../kit/errors.ts";
import { STALL_PROOF, start } from "../../kit/started.ts";

const OPTIONS = {
  ...STALL_PROOF,
  address: "127.0.0.1:0",
  http: "127.0.0.1:0",
  logger: silentLogger,
};
const startOn = (file: string) => start({ ...OPTIONS, store: `sqlite:${file}` });

test.each([true, false])(
  "if the backup lacks the value that a watch saw last, the watch expires (shareRequests: %p)",
  async (shareRequests) => {
    const folder = await testFolder();
    const [live, copy] = [join(folder, "live.db"), join(folder, "copy.db")];
    const original = await startOn(live);
    await original.put("appended", "kept");
    await original.put("replaced", "kept", { noAppend: true });
    await original.put("same", "older");
    await original.put("same", "kept", { noAppend: true });
    const { context } = cliKit(["backup", copy, "--store", `sqlite:${live}`]);
    expect(await runProgram({ ...context, program: PROGRAM })).toBe(0);
    await original.put("appended", "lost", { noAppend: true });
    await original.put("replaced", "lost");
    const restored = await startOn(copy);

    const urls = [original.httpUrl ?? "", restored.httpUrl ?? ""];
    await using client = connect(urls, { timeoutMs: 60_000, logger: silentLogger, shareRequests });
    const watchOf = async (key: string, value: string) => {
      const versions = client.watch(key, { initial: true })[Symbol.asyncIterator]();
      expect((await versions.next()).value).toMatchObject({ value });
      return versions;
    };
    const lost = [await watchOf("appended", "lost"), await watchOf("replaced", "lost")];
    const same = await watchOf("same", "kept");
    await original.stop();

    await Promise.all(lost.map((versions) => expectCode(versions.next(), "expired")));
    const next = same.next();
    await restored.put("same", "new");
    expect((await next).value).toMatchObject({ value: "new" });
  },
);
