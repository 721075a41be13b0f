import { join } from "node:path";
import { createHttpApp } from "../../../src/http/app.ts";
import { Hedgerow, type HedgerowOptions, memoryNetwork } from "../../../src/index.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { systemClock } from "../../../src/runtime/system.ts";
import { atEnd } from "../../kit/at-end.ts";
import { inFolder } from "../../kit/cli/process-kit.ts";
import { until } from "../../kit/wait.ts";
import { loneApi } from "../../kit/http/lone-api.ts";
import { STALL_PROOF } from "../../kit/started.ts";

/** Runs `use` with a node that leads its own cluster. */
export function withNode(
  options: HedgerowOptions,
  use: (node: Hedgerow) => Promise<unknown>,
): Promise<void> {
  return inFolder(async (folder) => {
    const store = `sqlite:${join(folder, "hedgerow.db")}`;
    await using node = await Hedgerow.start({
      store,
      network: memoryNetwork(),
      ...STALL_PROOF,
      ...options,
    });
    await until("the node leads", () => node.isLeader);
    await use(node);
  });
}

/** Sends a put to the node's HTTP endpoint, as a client with these headers. */
export async function putOverHttp(node: Hedgerow, headers: Record<string, string>): Promise<void> {
  const clock = systemClock();
  const api = loneApi(node, clock);
  const rules = { boundHost: "127.0.0.1", hosts: [], origins: [] };
  const app = createHttpApp({ node, api, hostname: "pod-1", rules, logger: silentLogger, clock });
  const init = { method: "POST", body: "key value", headers };
  const response = await app.fetch(new Request("http://127.0.0.1/put", init));
  if (!response.ok) throw new Error(await response.text());
}

/** Sets environment variables of this process until the test ends. */
export function setVariables(variables: Readonly<Record<string, string>>): void {
  for (const [name, value] of Object.entries(variables)) {
    const former = process.env[name];
    process.env[name] = value;
    atEnd(() => {
      if (former === undefined) delete process.env[name];
      else process.env[name] = former;
    });
  }
}
