// What operate/upgrade.md says of the right `call:` at a node of 0.8.0.
import { expect, test } from "bun:test";
import { rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { connect } from "../../../src/client/node.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { temporaryFolder } from "../../kit/at-end.ts";
import { ANY_PORTS, serve, startProcess } from "../../kit/cli/serve-kit.ts";
import { RELEASE_0BEBC475 } from "../../kit/released.ts";
import { failureOf, until } from "../../kit/wait.ts";

const [REMOVED, CALLER] = ["removed-0123456789abcdef", "caller-0123456789abcdef"];
const REFUSAL = "line 1: right 1 is invalid";

test("with the right to call in its tokens, a node of 0.8.0 keeps its previous tokens, or does not start", async () => {
  const folder = await temporaryFolder();
  const program = [await RELEASE_0BEBC475.binary()];
  const file = join(folder, "tokens");
  const list = async (line: string) => {
    await writeFile(`${file}.new`, line, { mode: 0o600 });
    await rename(`${file}.new`, file);
  };
  await list(`rw ${REMOVED}`);
  const running = await serve(folder, ["--client-token-file", file], program);
  await list(`scope shop ${CALLER} call:subs/*`);
  await until("the node warns", () => running.process.stderr.includes(REFUSAL));
  const options = { logger: silentLogger, timeoutMs: 60_000 };
  await using former = connect(running.url, { ...options, token: REMOVED });
  await using caller = connect(running.url, { ...options, token: CALLER });
  await former.put("subs/1", "{}");
  expect(await failureOf(caller.sendToOwner("subs/1", ""))).toMatchObject({
    code: "unauthenticated",
  });

  const starting = startProcess(
    ["serve", ...ANY_PORTS, "--client-token-file", file],
    folder,
    {},
    program,
  );
  expect([await starting.ended(), starting.stderr]).toEqual([2, expect.stringContaining(REFUSAL)]);
}, 600_000);
