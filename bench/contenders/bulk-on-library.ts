// The driver of `bench client-spill` for the library, whose records stay in its own process: `bun FILE ROOT JOB`.
// ROOT is the source tree with the library.
import { join } from "node:path";
import type * as Library from "../../src/index.ts";
import { freePort } from "../../test/kit/ports.ts";
import { type BulkJob, prepareSpillWork, runRounds } from "./bulk-work.ts";

const [root = "", jobText = ""] = process.argv.slice(2);
const { Hedgerow }: typeof Library = await import(join(root, "src/index.ts"));
const job: BulkJob = JSON.parse(jobText);
const node = await Hedgerow.start({ store: job.url, address: `127.0.0.1:${freePort()}` });
await runRounds(await prepareSpillWork(job, (name, limits) => node.spill(name, limits)));
