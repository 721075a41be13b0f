// Clients and nodes of 0.5.0, which know neither steps nor rejections, beside today's.
import { expect, test } from "bun:test";
import { join } from "node:path";
import type { ServiceEvent } from "../../../interop/attach-trial/checks.ts";
import { Driver } from "../../../interop/client-trial/driver.ts";
import { NODE_STATE_DRIVER, STATE_DRIVERS } from "../../../interop/state-trial/drivers.ts";
import { STATE_FLAGS, StateTrial } from "../../../interop/state-trial/state-trial.ts";
import { atEnd, temporaryFolder } from "../../../kit/at-end.ts";
import { serve, startProcess } from "../../../kit/cli/serve-kit.ts";
import { REJECTION_CODE } from "../../../kit/histories/step-history.ts";
import { RELEASE_91C23CB3 } from "../../../kit/released.ts";
import { TcpProxy } from "../../../kit/tcp-proxy.ts";
import { BINARY, freePlaces, Node, type Place } from "../../processes.ts";
import { buildDrivers, releasedDrivers } from "../drivers.ts";

const TIMEOUT_MS = 600_000;

test(
  "a client of 0.5.0 gets a rejection as an error that means not done, and sends the message once",
  async () => {
    const folder = await temporaryFolder();
    const drivers = await releasedDrivers(RELEASE_91C23CB3, "attach-trial", folder);
    await using trial = new StateTrial(NODE_STATE_DRIVER);
    const flags = [...STATE_FLAGS, "--lease", "120s"];
    const pod = trial.addNode(new Node(folder, freePlaces(1)[0] as Place, flags, BINARY));
    const service = await trial.addService(pod);
    await trial.untilReplied(service, trial.newKey(), { verb: "read" });
    const proxy = await TcpProxy.before(pod.node.place.http);
    atEnd(() => proxy[Symbol.asyncDispose]());

    for (const [language, command] of drivers) {
      // The first process keeps the keys, and this one only sends.
      await using old = new Driver<ServiceEvent>(command, language, [proxy]);
      const key = trial.newKey();
      const send = (verb: string) => {
        const id = JSON.stringify({ id: verb, verb, delayMs: 0, waitMs: 0 });
        return old.call<{ reply: string }>("SendToOwner", { key, id });
      };
      const rejected = await send("reject");
      const next = await send("read");
      const stepsOf = () => trial.runs.filter((run) => run.key === key);
      await trial.until("both steps are logged", () =>
        stepsOf().some(({ verb }) => verb === "read"),
      );
      const steps = stepsOf();
      expect(steps, language).toMatchObject([{ verb: "reject" }, { verb: "read", saw: "" }]);
      // The client for TypeScript takes a code that it does not know for the response of a proxy.
      const message = expect.stringContaining(`${REJECTION_CODE}: ${steps[0]?.id}`);
      const error =
        language === "Node" ? { code: "invalid_argument" } : { code: "rejected", message };
      expect(rejected, language).toMatchObject(error);
      expect(next, language).toMatchObject({ value: { reply: steps[1]?.id } });
    }
  },
  TIMEOUT_MS,
);

test(
  "at a node of 0.5.0, attach with handlers of states fails with the fix in each language",
  async () => {
    const folder = await temporaryFolder();
    const released = [process.execPath, await RELEASE_91C23CB3.extract(join(folder, "released"))];
    const { url } = await serve(folder, ["--attach", "--shards", "31"], released);
    for (const [language, command] of await buildDrivers(STATE_DRIVERS, folder)) {
      const driver = startProcess([language, url], folder, {}, command);
      expect(await driver.ended(), language).toBeGreaterThan(0);
      expect(driver.stdout, language).toBe("");
      expect(driver.stderr, language).toMatch(/: update the node/);
    }
  },
  TIMEOUT_MS,
);
