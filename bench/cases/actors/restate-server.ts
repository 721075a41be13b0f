import { join } from "node:path";
import type { Subprocess } from "bun";
import { freePort } from "../../../test/kit/ports.ts";
import { installNpmPeer } from "../../harness/npm-peer.ts";
import {
  accepts,
  killProcess,
  removeFolder,
  scratchFolder,
  startProgram,
  waitUntil,
} from "../../harness/processes.ts";
import { afterPause } from "../client/client-cluster.ts";
import { postJson } from "./counter-bed.ts";

/** The package with only the binary. The one named `restate-server` reports its installation. */
const SERVER = `@restatedev/restate-server-${process.platform}-${process.arch}`;
const PACKAGES = [`${SERVER}@1.8.1`, "@restatedev/restate-sdk@1.18.4"];
const START_MS = 60_000;

export interface RestateServer {
  readonly process: Subprocess;
  readonly ingressUrl: string;
  readonly adminUrl: string;
  /** The folder of the services' programs. */
  readonly programs: string;
  /** Waits until the service at this port is registered, and `tryCall` succeeds. */
  register(port: number, tryCall: () => Promise<unknown>): Promise<void>;
}

/** Starts one server of Restate with its defaults, which sync its log. The stack stops it. */
export async function startRestateServer(stack: AsyncDisposableStack): Promise<RestateServer> {
  const programs = await installNpmPeer("restate", PACKAGES);
  const folder = stack.adopt(await scratchFolder(), removeFolder);
  const [ingress, admin, fabric] = [freePort(), freePort(), freePort()];
  const server = await startProgram(
    [join(programs, "node_modules", SERVER, "bin/restate-server")],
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
  const adminUrl = `http://127.0.0.1:${admin}`;
  return {
    process: stack.adopt(server, killProcess),
    ingressUrl: `http://127.0.0.1:${ingress}`,
    adminUrl,
    programs,
    async register(port, tryCall) {
      const deployment = JSON.stringify({ uri: `http://127.0.0.1:${port}` });
      const responds = () =>
        postJson(`${adminUrl}/deployments`, deployment)
          .then(tryCall)
          .then(
            () => true,
            () => false,
          );
      await waitUntil("Restate runs the service", START_MS, afterPause(responds));
    },
  };
}
