// The driver of `bench client-spill` for the library, whose records stay in its own process: `bun FILE JOB`.
import { Hedgerow } from "../../src/index.ts";
import { freePort } from "../../test/kit/ports.ts";
import { type BulkJob, prepareSpillWork, runRounds } from "./bulk-work.ts";

const job: BulkJob = JSON.parse(process.argv[2] ?? "");
const node = await Hedgerow.start({ store: job.url, address: `127.0.0.1:${freePort()}` });
await runRounds(await prepareSpillWork(job, (name, limits) => node.spill(name, limits)));
