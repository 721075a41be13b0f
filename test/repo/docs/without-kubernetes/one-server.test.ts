// A platform whose instances cannot reach each other starts a new instance of the node before it stops the old one.
import { expect, test } from "bun:test";
import { atEnd } from "../../../kit/at-end.ts";
import { describeUnless } from "../../../kit/root.ts";
import { until } from "../../../kit/wait.ts";
import { Container, makeData } from "../../../process/container.ts";
import { BINARY } from "../../../process/processes.ts";
import { blockWith } from "../shell.ts";
import {
  HostPostgres,
  makeImageRoot,
  missingFor,
  PAGE,
  parseVariables,
  runOn,
  startOn,
  succeedsOn,
  TIMEOUT_MS,
  WITHOUT_TLS,
} from "./host-programs.ts";
import { type Host, PrivateNetwork } from "./private-network.ts";

const TOKEN = "a".repeat(64);
const VARIABLES = {
  ...parseVariables(
    blockWith(PAGE, "HEDGEROW_PEER_ADDR=127", { ...WITHOUT_TLS, "rw TOKEN": `rw ${TOKEN}` }),
  ),
  HEDGEROW_LEASE: "60s", // after a stall beyond the lease, the new instance would lead early
};

describeUnless(missingFor(), "one node as a server", () => {
  test(
    "during a deployment both instances serve keys and one lock, and then the new one also grants permits",
    async () => {
      const network = await PrivateNetwork.create();
      await HostPostgres.createExample(network);
      const root = await makeImageRoot(network);
      const service = await network.addHost("service");
      const urlOf = ({ address }: Host) => `http://${address}:9090`;
      const variablesFor = (instance: Host) => ({
        HEDGEROW_SERVER: urlOf(instance),
        HEDGEROW_TOKEN: TOKEN,
      });
      const call = (instance: Host, words: string) =>
        startOn(service, [BINARY, ...words.split(" ")], variablesFor(instance));
      const passes = (instance: Host, path: string, ...flags: string[]) =>
        succeedsOn(service, ["curl", "-sf", ...flags, urlOf(instance) + path]);

      async function deploy(name: string) {
        const host = await network.addHost(name, { isIsolated: true });
        const options = { root, data: await makeData(), env: VARIABLES, within: host.within };
        const container = new Container(options, ["serve"]);
        atEnd(() => container[Symbol.asyncDispose]());
        await until(`${name} is live`, () => passes(host, "/livez", "-H", "host: prober.example"));
        return { ...host, container };
      }

      const old = await deploy("old");
      await until("the first instance is ready", () => passes(old, "/readyz"));
      const asClient = ["--oauth2-bearer", TOKEN, "-H", "host: hedgerow.example"];
      expect(await passes(old, "/metrics", ...asClient)).toBe(true);
      expect(await passes(old, "/metrics")).toBe(false);
      const permit = "semaphore acquire exports --limit 1";
      expect(await call(old, `${permit} -- true`).ended()).toBe(0);

      const next = await deploy("next");
      await runOn(service, [BINARY, "put", "greeting", "hello"], variablesFor(next));
      await call(old, "get greeting").waitForOutput(/hello/);
      const holder = call(old, "lock orders --lease 1m -- cat");
      await until("the lock is held", async () =>
        (await runOn(service, [BINARY, "locks"], variablesFor(old))).includes("orders"),
      );
      expect(await call(next, "lock orders --lease 1m --wait 0s -- true").ended()).toBe(124);
      await holder.child.stdin.end();
      expect(await holder.ended()).toBe(0);
      expect(await call(next, "lock orders --lease 1m --wait 1m -- true").ended()).toBe(0);
      expect(await passes(next, "/readyz")).toBe(false);
      expect(await call(next, `${permit} --wait 1s -- true`).ended()).not.toBe(0);

      expect((await old.container.stop()).code).toBe(0);
      await until("the new instance is ready", () => passes(next, "/readyz"));
      expect(await call(next, `${permit} --wait 1m -- true`).ended()).toBe(0);
    },
    TIMEOUT_MS,
  );
});
