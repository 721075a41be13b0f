// Compares an attached service with one that serves `--on-key` without checking signatures, over plain HTTP on loopback. A lone
// message to an attached process takes three transfers, and a callback two; concurrent results share a request. The attached
// service also keeps a deadline, a grant and the key's turn for each message. The benchmark installs uvicorn and gunicorn into
// clients/python/.venv.
import { createClient } from "../../../src/client/index.ts";
import { freePort } from "../../../test/kit/ports.ts";
import { serveArguments } from "../../harness/binary.ts";
import { buildBinary, buildGoDriver, startDriver } from "../client/client-drivers.ts";
import { newFile } from "../../contenders/node.ts";
import type { Benchmark, Case, Running } from "../../harness/harness.ts";
import { THROUGHPUT } from "../../harness/pair.ts";
import {
  accepts,
  endProcess,
  killProcess,
  repository,
  startProgram,
} from "../../harness/processes.ts";
import { SERVICES, type Service } from "./services.ts";
import { atLeastOf } from "../../harness/targets.ts";

const ATTACHED = "attached";
const SHARDS = 251;

/** Starts a node with its service, and the senders: the Go driver of `bench client`, which needs the least CPU. */
async function start(service: Service, mode: "attach" | "http", senders: number): Promise<Running> {
  await using stack = new AsyncDisposableStack();
  const { store } = await newFile(stack);
  const [peerPort, httpPort, servicePort] = [freePort(), freePort(), freePort()];
  const url = `http://127.0.0.1:${httpPort}`;
  const node = [
    ...[await buildBinary(repository), ...serveArguments({ store, peerPort, httpPort })],
    ...["--shards", `${SHARDS}`],
    ...(mode === "attach" ? ["--attach"] : ["--on-key", `http://127.0.0.1:${servicePort}`]),
  ];
  if (mode === "http") await service.installServer?.(repository);
  const program = await service.build(repository);
  stack.adopt(await startProgram(node, { ready: () => accepts(httpPort) }), killProcess);
  const client = createClient({ addresses: url });
  const ready = (): Promise<boolean> =>
    client.sendToOwner({ key: "first" }).then(
      () => true,
      () => false,
    );
  const words = mode === "attach" ? [url, "0"] : [`${servicePort}`];
  // Not SIGKILL, which would leave gunicorn's worker running.
  stack.adopt(await startProgram([...program, mode, ...words], { ready }), endProcess);
  const job = { client: "hedgerow", url, work: "to owner", callers: senders, watchers: 0 } as const;
  const driver = stack.use(await startDriver(await buildGoDriver(repository), job));
  const running = stack.move();
  return { measure: driver.measure, [Symbol.asyncDispose]: () => running.disposeAsync() };
}

function caseOf(service: Service, senders: number): Case {
  const callbacks = `--on-key, ${service.server}`;
  return {
    title: `${service.language}, ${senders} sender${senders === 1 ? "" : "s"}`,
    metrics: THROUGHPUT,
    warmUpSeconds: service.language === "Node" ? 4 : 2, // Node compiles for that long
    baseline: callbacks,
    contenders: [
      { name: ATTACHED, role: "ours", start: () => start(service, "attach", senders) },
      { name: callbacks, role: "peer", start: () => start(service, "http", senders) },
    ],
    targets: [atLeastOf(ATTACHED, 1, callbacks)],
  };
}

export const benchmark: Benchmark = {
  summary:
    "64 B to the owner of a key: an attached process, against the same handler behind --on-key",
  cases: SERVICES.flatMap((service) => [1, 64].map((senders) => caseOf(service, senders))),
};
