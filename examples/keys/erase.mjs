// Erases a customer's keys, with their histories.
import { connect } from "hedgerow-client";

const cluster = connect("http://127.0.0.1:9090");
const count = await cluster.purge({ prefix: "customers/7/" });
console.log("erased", count, "keys");
