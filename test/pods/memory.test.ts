import { expect } from "bun:test";
import { join } from "node:path";
import { startClients, stopClients } from "./load.ts";
import { checkLoad } from "./load-checks.ts";
import { deployNodes, WITH_DEMO_REPLIES } from "./manual-steps.ts";
import { describeInPods } from "./scenario.ts";

const LOAD = join(import.meta.dir, "services/memory-load.ts");
const LIMIT = "144 MiB of its container's memory limit of 512 MiB: raise that limit";

describeInPods("the manifest's memory limit", (scenario) => {
  scenario(
    "60 stalled clients that catch up and 294,000 idle watches kill no node, refusals name the limit, and locks stay held",
    async (namespace) => {
      const { cluster } = namespace;
      await deployNodes(namespace, WITH_DEMO_REPLIES);
      await namespace.scale(1); // so the locks are renewed at the full node
      await startClients(namespace);
      const [pod] = await namespace.pods();
      const token = await namespace.kubectl(
        "get",
        "secret",
        "hedgerow-clients",
        "-o",
        "jsonpath={.data.service-token}",
      );
      const output = await cluster.run([process.execPath, LOAD, `http://${pod?.ip}:9090`], {
        stdin: atob(token),
      });
      const peak = await cluster.shell("grep VmHWM /proc/$(pidof hedgerow)/status");
      console.log(`idle watches: ${output}the node's peak memory: ${peak}`);
      await stopClients(namespace);

      expect(checkLoad(namespace)).toEqual([]);
      const { opened, ...refused }: Record<string, number> = JSON.parse(output);
      expect(opened).toBeGreaterThan(10_000);
      expect(Object.keys(refused)).toEqual([expect.stringMatching(`^overloaded: .*${LIMIT}`)]);
      const lines = namespace.logs("hedgerow").flatMap((log) => log.lines);
      expect(lines.some(({ text }) => text.includes(LIMIT))).toBe(true);
    },
  );
});
