// Adds one to a counter, and loses no concurrent update.
import { connect } from "hedgerow-client";

const cluster = connect("http://127.0.0.1:9090");
const { value } = await cluster.update("visits", (count = "0") => `${Number(count) + 1}`);
console.log("visit", value);
