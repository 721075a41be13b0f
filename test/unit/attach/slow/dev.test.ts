import { expect, test } from "bun:test";
import { testFolder } from "../../../kit/cli/process-kit.ts";
import { startProcess } from "../../../kit/cli/serve-kit.ts";
import { freePortRange } from "../../../kit/ports.ts";
import { until } from "../../../kit/wait.ts";
import { LEADER, RawProcess } from "./raw-process.ts";

test("dev --attach names the addresses to attach to, and shows each node's processes", async () => {
  const port = freePortRange(6);
  const ports = ["--http-port", `${port}`, "--peer-port", `${port + 3}`];
  const dev = startProcess(["dev", "--attach", ...ports], await testFolder());
  await until("the introduction", () => dev.stdout.includes("Ctrl-C"));
  const urls = Array.from(dev.stdout.matchAll(/^ {2}attach\("(.*)"\)$/gm), ([, url = ""]) => url);
  expect(urls).toEqual([0, 1, 2].map((node) => `http://127.0.0.1:${port + node}`));
  expect(dev.stdout).toMatch(/^node 2 .* attached: none$/m);
  await RawProcess.attach(urls[1] ?? "", LEADER, "web/1");
  await until(() => /^node 2 .* attached: web\/1 \(leadership\)$/m.test(dev.stdout));
});
