// nginx passes only HedgerowService, and a site responds to all other paths.
import { expect, test } from "bun:test";
import { testFolder } from "../kit/cli/process-kit.ts";
import { serve, startProcess } from "../kit/cli/serve-kit.ts";
import { BINARY } from "../process/processes.ts";
import { RealProxy } from "./proxy-kit.ts";

const PATIENCE_MS = 120_000;
const SITES = [
  "return 405",
  "return 302 /login",
  'return 200 "<html>welcome</html>"',
  "return 401",
  "return 503",
];

async function startNginx(otherPaths: string): Promise<RealProxy> {
  const http = [new URL((await serve(await testFolder(), [], [BINARY])).url).host];
  // The configuration needs backends for gRPC, which get no calls.
  return await RealProxy.start("nginx", { http, grpc: http, otherPaths });
}

test.each(SITES)(
  "with `%s` for other paths, each command for one actor fails with a line that names the route",
  async (site) => {
    await using proxy = await startNginx(site);
    const folder = await testFolder();
    for (const command of ["show", "erase", "cancel-alarm"]) {
      const argv = ["actor", command, "subs/1", "--server", proxy.url, "--timeout", "1s"];
      const process = startProcess(argv, folder, {}, [BINARY]);
      expect(await process.ended()).not.toBe(0);
      expect(process.stderr.trim().split("\n")).toEqual([
        expect.stringContaining("route /hedgerow.v1.ActorService/ to a node too"),
      ]);
    }
  },
  PATIENCE_MS,
);
