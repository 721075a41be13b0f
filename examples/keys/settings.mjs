// Adds this process to shared settings, and prints each version of them.
import { connect } from "hedgerow-client";

const cluster = connect("http://127.0.0.1:9090");
const mine = { [`pod-${process.pid}`]: "started" };
await cluster.update("settings", (all = "{}") => JSON.stringify({ ...JSON.parse(all), ...mine }));
for await (const { value } of cluster.watch("settings", { initial: true })) console.log(value);
