// The examples without arguments, with the variables that the manifests give a service.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { testFolder } from "../kit/cli/process-kit.ts";
import { serve, startProcess } from "../kit/cli/serve-kit.ts";
import { freePort } from "../kit/ports.ts";
import { installPythonClient } from "../kit/python.ts";
import { until } from "../kit/wait.ts";

const EXAMPLES = join(import.meta.dir, "../../examples");
const TOKEN = "t".repeat(16);

async function startExample(path: string, runtime: string) {
  const [folder, port] = [await testFolder(), freePort()];
  const flags = ["--attach", "--shards", "7", "--state-prefix", "games/"];
  const { url } = await serve(folder, [...flags, "--client-tokens", `rw ${TOKEN}`]);
  const env = { HEDGEROW_SERVER: url, HEDGEROW_TOKEN: TOKEN, PORT: `${port}` };
  return { example: startProcess([join(EXAMPLES, path)], folder, env, [runtime]), port };
}

test.each([
  ["documents/server.py", "/documents/notes"],
  ["tic-tac-toe/game.py", "/"],
])("with a pod's variables, %s attaches, and listens beyond 127.0.0.1", async (path, page) => {
  const { example, port } = await startExample(path, await installPythonClient());
  const response = await until("the example listens", () => {
    if (example.child.exitCode !== null) throw new Error(example.stderr);
    return fetch(`http://127.0.0.2:${port}${page}`, { proxy: false }).catch(() => null);
  });
  expect(response.status).toBe(200);
});

test("with a pod's variables, orders.mjs prints its value", async () => {
  const { example } = await startExample("orders.mjs", process.execPath);
  expect([await example.ended(), example.stdout]).toEqual([0, "42\n"]);
});
