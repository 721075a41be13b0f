// HAProxy's `option httpchk`, which sends HTTP/1.0 without a `Host` header.
import { expect, test } from "bun:test";
import { temporaryFolder } from "../kit/at-end.ts";
import { serve } from "../kit/cli/serve-kit.ts";
import { until } from "../kit/wait.ts";
import { RealProxy } from "./proxy-kit.ts";

test("HAProxy's checks of each probe keep a node in use, and its check of another path is refused", async () => {
  const node = await serve(await temporaryFolder());
  const http = [new URL(node.url).host];
  const check = async (healthPath: string): Promise<[string, number]> => {
    await using proxy = await RealProxy.start("haproxy", { http, grpc: [], healthPath });
    const status = await until("HAProxy has checked the node", () => proxy.checkedStatus(0));
    return [status, (await fetch(`${proxy.url}/livez`)).status];
  };
  expect(await Promise.all(["/livez", "/readyz", "/servingz", "/metrics"].map(check))).toEqual([
    ["200", 200],
    ["200", 200],
    ["200", 200],
    ["400", 503],
  ]);
  expect(node.process.stderr).not.toContain("ERROR");
}, 120_000);
