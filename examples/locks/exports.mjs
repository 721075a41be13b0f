// Exports the table that the argument names. At most three exports run in the cluster at a time.
import { connect } from "hedgerow-client";

const cluster = connect("http://127.0.0.1:9090", { closeOnSignal: true });
const exporters = cluster.semaphore("exports", 3);
const table = process.argv[2];
await exporters.withPermit(() => console.log("exporting", table), { owner: table });
