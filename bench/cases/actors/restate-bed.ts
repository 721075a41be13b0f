import { cp } from "node:fs/promises";
import { join } from "node:path";
import { $ } from "bun";
import { freePort } from "../../../test/kit/ports.ts";
import {
  accepts,
  contenderPath,
  killProcess,
  processorTimeUs,
  removeFolder,
  repository,
  scratchFolder,
  startProgram,
  waitUntil,
} from "../../harness/processes.ts";
import { afterPause } from "../client/client-cluster.ts";
import { cached } from "../client/client-drivers.ts";
import { type CounterBed, postJson } from "./counter-bed.ts";

/** The package with only the binary. The one named `restate-server` reports its installation. */
const SERVER = `@restatedev/restate-server-${process.platform}-${process.arch}`;
const PACKAGES = [`${SERVER}@1.8.1`, "@restatedev/restate-sdk@1.17.2"];
const START_MS = 60_000;

const installRestate = cached(async (root) => {
  const folder = join(root, "dist/bench/restate");
  await cp(contenderPath("restate"), folder, { recursive: true });
  if (!(await Bun.file(join(folder, "node_modules", SERVER, "package.json")).exists()))
    await $`npm install --prefix ${folder} --no-save --ignore-scripts --no-audit ${PACKAGES}`.quiet();
  return folder;
});

/** One server of Restate with its defaults, which sync its log, and one service. */
export async function startRestate(): Promise<CounterBed> {
  const installed = await installRestate(repository);
  await using stack = new AsyncDisposableStack();
  const folder = await scratchFolder();
  stack.defer(() => removeFolder(folder));
  const [ingress, admin, fabric, port] = [freePort(), freePort(), freePort(), freePort()];
  const server = await startProgram(
    [join(installed, "node_modules", SERVER, "bin/restate-server")],
    {
      folder,
      ready: () => accepts(admin),
      environment: {
        RESTATE_DISABLE_TELEMETRY: "true",
        RESTATE_LISTEN_MODE: "tcp",
        RESTATE_LOG_FILTER: "error",
        RESTATE_ADVERTISED_HOST: "127.0.0.1",
        RESTATE_BIND_ADDRESS: `127.0.0.1:${fabric}`,
        RESTATE_ADMIN__BIND_ADDRESS: `127.0.0.1:${admin}`,
        RESTATE_INGRESS__BIND_ADDRESS: `127.0.0.1:${ingress}`,
      },
    },
  );
  stack.defer(() => killProcess(server));
  const command = ["node", join(installed, "counter.mjs"), `${port}`];
  const service = await startProgram(command, { ready: () => accepts(port) });
  stack.defer(() => killProcess(service));

  const add = (name: string, id: string | undefined): Promise<number> =>
    postJson(
      `http://127.0.0.1:${ingress}/Counter/${name}/add`,
      "{}",
      id === undefined ? {} : { "idempotency-key": id },
    );
  const deployment = JSON.stringify({ uri: `http://127.0.0.1:${port}` });
  const responds = () =>
    postJson(`http://127.0.0.1:${admin}/deployments`, deployment)
      .then(() => add("first", undefined))
      .then(Boolean, () => false);
  await waitUntil("Restate runs the counter", START_MS, afterPause(responds));
  const running = stack.move();
  return {
    add,
    processorTimes: async () => ({
      serversUs: await processorTimeUs(server),
      servicesUs: await processorTimeUs(service),
      postgresUs: 0,
    }),
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  };
}
