// Today's clients with idle streams and large messages, through a node of 0.7.0 and one of today with a memory limit.
import { expect, test } from "bun:test";
import { BulkDriver } from "../../../interop/bulk-trial/bulk-driver.ts";
import { runEchoes, startLimitedNodes } from "../../../interop/bulk-trial/limited-nodes.ts";
import {
  startBalancer,
  startLeadingHandler,
  TIMEOUT_MS,
} from "../../../interop/bulk-trial/scene.ts";
import { temporaryFolder } from "../../../kit/at-end.ts";
import { RELEASE_32E72245 } from "../../../kit/released.ts";
import { freePlaces, type Place } from "../../processes.ts";

test(
  "streams that pause and have large messages complete, whichever release takes each call",
  async () => {
    const { cluster } = await startLimitedNodes(2);
    const { leader } = await startLeadingHandler("Go", cluster);
    const program = await RELEASE_32E72245.extract(await temporaryFolder());
    cluster.add({ ...(freePlaces(1)[0] as Place), within: [process.execPath] }, program);
    expect(await cluster.settled()).toBe(leader);
    const sender = await BulkDriver.start("Go", (await startBalancer(cluster.nodes)).url);
    const load = { streams: 6, count: 3, bytes: 2e6, idleMs: 12_000 };
    expect(await runEchoes(sender, load)).toEqual({ complete: load.streams });
  },
  TIMEOUT_MS,
);
