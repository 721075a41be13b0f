// Streams from each client to another client's handler, through one address with three nodes behind it.
import { expect, test } from "bun:test";
import { LONG } from "../kit/long.ts";
import { BulkDriver } from "./bulk-trial/bulk-driver.ts";
import { PAIRS } from "./bulk-trial/drivers.ts";
import { checkEchoes } from "./bulk-trial/echo.ts";
import {
  beginEndlessStream,
  startAttachNodes,
  startBalancer,
  startLeadingHandler,
  TIMEOUT_MS,
} from "./bulk-trial/scene.ts";

/** More than the 16 MiB of replies that a sender buffers. */
const DUPLEX_MB = LONG ? 200 : 25;

test(
  "each sender gets its echoes or too_large, and outcome_unknown when the handler is killed",
  async () => {
    const cluster = await startAttachNodes("10s");
    for (const [senderLanguage, handlerLanguage] of PAIRS) {
      const { handler } = await startLeadingHandler(handlerLanguage, cluster);
      const balancer = await startBalancer(cluster.nodes);
      const sender = await BulkDriver.start(senderLanguage, balancer.url);
      await checkEchoes(sender, DUPLEX_MB);
      for (const method of ["WriteStream", "ReadStream"])
        expect(new Set(balancer.targetsOf(method)).size, method).toBe(3);

      await beginEndlessStream(sender, handler);
      handler.kill();
      const outcome = await sender.next("returned");
      expect(outcome, senderLanguage).toMatchObject({ code: "outcome_unknown" });
    }
  },
  TIMEOUT_MS,
);
