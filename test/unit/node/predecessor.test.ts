import { expect, test } from "bun:test";
import { inFolder } from "../../kit/cli/process-kit.ts";
import { freePort } from "../../kit/ports.ts";
import { Hedgerow } from "../../../src/index.ts";
import { lockRowName } from "../../../src/lease/row-name.ts";
import { LEADS, Program, programSource } from "./program-kit.ts";

/** Runs "$@" in its own process (exec) with a list of locks that a program of process $PID seems to have left there. */
const REPLACE = `
  identity="$(readlink /proc/self/ns/pid) $PID $(cut -d ' ' -f 22 /proc/$PID/stat)"
  export __HEDGEROW_LEFT_LOCKS="$identity
$LOCK"
  exec "$@"`;

test.each([
  ["another process, then its holder keeps it", `PID=${process.pid}`, false],
  ["control: the program's own process, then the program takes it", "PID=$$", true],
])("a lock was left by %s", (_, pid, isTaken) =>
  inFolder(async (folder) => {
    const store = `sqlite:${folder}/cluster.db`;
    const address = `127.0.0.1:${freePort()}`;
    await using node = await Hedgerow.start({ store, address, tls: "none", lease: "60s" });
    await node.put("key", "value");
    const name = lockRowName("hedgerow");
    const LOCK = JSON.stringify({ store, name, token: Number(node.token) });
    const body = `await start(); await Bun.sleep(500); console.log("settled");`;
    await using program = await Program.run(folder, programSource(body), {
      under: ["sh", "-c", `${pid}; ${REPLACE}`, "sh"],
      env: { LOCK, STORE: store },
    });
    await program.printed("settled");
    if (isTaken) await program.printed(LEADS);
    expect(program.output.includes(LEADS)).toBe(isTaken);
  }),
);
