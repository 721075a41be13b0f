// The driver of `bench client-spill` and `bench client-stream` for Node, as a bundle: `node BUNDLE JOB`.
import { attach, connect } from "hedgerow/client";
import {
  type BulkJob,
  itemOf,
  prepareSpillWork,
  runRounds,
  tallyOf,
  verifyTally,
} from "./bulk-work.ts";

const job: BulkJob = JSON.parse(process.argv[2] ?? "");

function* messages(): Generator<Uint8Array> {
  const message = itemOf(job);
  for (let i = 0; i < job.count; i++) yield message;
}

if (job.work === "handle") {
  await attach(job.url, { onStream: async (received) => [await tallyOf(received)] });
  console.log("{}");
} else if (job.work === "stream") {
  const cluster = connect(job.url);
  await runRounds({
    async pass() {
      let tally = "";
      for await (const reply of cluster.streamToLeader(messages()))
        tally += Buffer.from(reply).toString();
      verifyTally(tally, job);
    },
  });
} else {
  const cluster = connect(job.url);
  await runRounds(await prepareSpillWork(job, (name, limits) => cluster.spill(name, limits)));
}
