import { join } from "node:path";
import { freePortRange } from "../test/kit/ports.ts";
import type { Benchmark, Case } from "./harness.ts";
import { pair, type Server, THROUGHPUT } from "./pair.ts";
import {
  accepts,
  killProcess,
  removeFolder,
  repository,
  requireProgram,
  scratchFolder,
  startProgram,
} from "./processes.ts";
import { atLeastOf } from "./targets.ts";

const CONTENDERS = join(import.meta.dir, "contenders");
const ATTACHED = "--attach";
const CALLED_BACK = "--on-key";

/** Starts a node, and a service on Node that gets its messages by this flag. */
async function startService(flag: typeof ATTACHED | typeof CALLED_BACK): Promise<Server> {
  requireProgram("node", "nodejs");
  await using stack = new AsyncDisposableStack();
  const folder = stack.adopt(await scratchFolder(), removeFolder);
  const start = async (command: string[], port: number) =>
    stack.adopt(await startProgram(command, { folder, ready: () => accepts(port) }), killProcess);
  const entrypoints = [join(CONTENDERS, "echo-service.ts")];
  await Bun.build({ entrypoints, outdir: folder, target: "node", packages: "external" });
  const port = freePortRange(2);
  const url = `http://127.0.0.1:${port}`;
  const node = [process.execPath, join(repository, "src/main.ts"), "serve", "--shards", "251"];
  node.push("--peer-addr", "127.0.0.1:0", "--http-addr", `127.0.0.1:${port}`, flag);
  if (flag === ATTACHED) {
    await start(node, port);
    await start(["node", "echo-service.js", "attach", url], port);
  } else {
    await start([...node, `http://127.0.0.1:${port + 1}`], port);
    await start(["node", "echo-service.js", "listen", `${port + 1}`], port + 1);
  }
  const running = stack.move();
  return { info: { url }, [Symbol.asyncDispose]: () => running.disposeAsync() };
}

function messages(title: string, callers: number, keys: number): Case {
  const shared = { client: join(CONTENDERS, "key-sender.ts"), callers, options: { keys } };
  return {
    title,
    metrics: THROUGHPUT,
    baseline: CALLED_BACK,
    warmUpSeconds: 4, // Node compiles for that long
    contenders: [
      pair({ ...shared, name: ATTACHED, role: "ours", server: () => startService(ATTACHED) }),
      pair({ ...shared, name: CALLED_BACK, role: "peer", server: () => startService(CALLED_BACK) }),
    ],
    targets: [atLeastOf(ATTACHED, 1, CALLED_BACK)],
  };
}

export const benchmark: Benchmark = {
  summary:
    "sendToOwner to a service on Node that attaches to its node, or that the node calls back",
  cases: [messages("one caller", 1, 1), messages("64 callers, 1,000 keys", 64, 1_000)],
};
