import { expect, test } from "bun:test";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { startNode } from "../../../../src/testing/start-node.ts";
import { atEnd, temporaryFolder } from "../../../kit/at-end.ts";
import { PROGRAM } from "../../../kit/cli/process-kit.ts";
import { startPasswordLogin } from "../../../kit/postgres/password-server.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";

describeWithPostgres("startNode with a password in --store", () => {
  test("the node uses that database, and its arguments lack the password", async () => {
    const { server, url, setPassword } = await startPasswordLogin("directly");
    await setPassword("hunter2");
    const command = join(await temporaryFolder(), "hedgerow");
    const script = `#!/bin/sh\necho "$@" >"$0.arguments"\nexec ${PROGRAM.join(" ")} "$@"\n`;
    await writeFile(command, script, { mode: 0o755 });
    const previous = process.env.HEDGEROW_BINARY ?? "";
    process.env.HEDGEROW_BINARY = command;
    atEnd(() => {
      process.env.HEDGEROW_BINARY = previous;
    });

    const node = await startNode({ flags: ["--store", url.replace("app@", "app:hunter2@")] });
    atEnd(node.stop);
    await node.client.put("greeting", "hello");

    expect(await server.sql("SELECT FROM logtable WHERE key = 'greeting'")).toHaveLength(1);
    expect(await readFile(`${command}.arguments`, "utf8")).not.toContain("hunter2");
  });
});
