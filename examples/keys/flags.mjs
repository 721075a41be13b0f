// Prints a feature flag from a live copy each second. Set it with `hedgerow put flags/dark on`.
import { connect } from "hedgerow-client";

const cluster = connect("http://127.0.0.1:9090", { closeOnSignal: true });
const flags = await cluster.mirror("flags/"); // resolves when the copy is complete
setInterval(() => console.log(flags.get("flags/dark")?.value === "on" ? "dark" : "light"), 1000);
