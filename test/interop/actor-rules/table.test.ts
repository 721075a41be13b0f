import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type TestNode, startNode } from "../../../src/testing/index.ts";
import { PROGRAM, testFolder } from "../../kit/cli/process-kit.ts";
import { installPythonClient } from "../../kit/python.ts";
import { buildGoProgram } from "../go-kit.ts";
import type { Outcome } from "./case.ts";
import { CASES } from "./cases.ts";
import { startReferee } from "./node-referee.ts";

/** A runner may first install Python's packages, or compile Go's client. */
const TIMEOUT_MS = 300_000;
const inFolder = (file: string) => join(import.meta.dir, file);

const RUNNERS: Record<string, () => Promise<string[]>> = {
  TypeScript: async () => [process.execPath, inFolder("runner.ts")],
  "Python with threads": async () => [await installPythonClient(), inFolder("runner.py")],
  "Python with asyncio": async () => [
    await installPythonClient(),
    inFolder("runner.py"),
    "asyncio",
  ],
  Go: async () => [await buildGoProgram(inFolder("runner.go"))],
};

describe.each(Object.entries(RUNNERS))("offline in %s", (_, prepare) => {
  let outcomes: Outcome[][] = [];
  let log = "";
  beforeAll(async () => {
    const actions = CASES.map(({ moves }) => moves.map(([action]) => action));
    const run = await Bun.$`${await prepare()} < ${Response.json(actions)}`.quiet().nothrow();
    log = run.stderr.toString();
    expect(run.exitCode, log).toBe(0);
    outcomes = run.json();
  }, TIMEOUT_MS);

  for (const [index, { name, moves }] of CASES.entries())
    test(name, () => expect(outcomes[index]).toEqual(moves.map(([, outcome]) => outcome)));

  test("while time passes, an alarm's equal failures are logged once", () => {
    expect(log.match(/^.*quick.*failing on purpose/gm)).toHaveLength(1);
  });
});

describe.each([
  ["on a node", false],
  ["in a worker", true],
])("%s", (_, workers) => {
  let node: TestNode;
  let referee: Awaited<ReturnType<typeof startReferee>>;
  beforeAll(async () => {
    node = await startNodeFromSource(workers);
    referee = await startReferee(node);
  }, TIMEOUT_MS);
  afterAll(() => referee.close().finally(node.stop), TIMEOUT_MS);

  for (const { name, moves, isOffline } of CASES)
    if (!isOffline) test.concurrent(name, () => referee.play(moves), TIMEOUT_MS);

  test("an invalid name fires no alarm", async () => {
    for (const name of ["", "two words"])
      await expect(node.ringNamedAlarm("scripted/1", name)).rejects.toMatchObject({
        code: "invalid_argument",
      });
  });
});

async function startNodeFromSource(workers: boolean): Promise<TestNode> {
  const folder = await testFolder();
  const command = join(folder, "hedgerow");
  await writeFile(command, `#!/bin/sh\nexec ${PROGRAM.map(Bun.$.escape).join(" ")} "$@"\n`, {
    mode: 0o755,
  });
  const { HEDGEROW_BINARY: before = "" } = process.env;
  process.env.HEDGEROW_BINARY = command;
  try {
    return await startNode({ workers, flags: ["--lease=60s", "--log-level=error"] });
  } finally {
    if (before === "") delete process.env.HEDGEROW_BINARY;
    else process.env.HEDGEROW_BINARY = before;
    await rm(folder, { recursive: true });
  }
}
