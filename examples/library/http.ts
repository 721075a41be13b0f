// Serves the dashboard, the client API and the probes. Needs only Bun.
import { Hedgerow } from "hedgerow";

const node = await Hedgerow.start({ http: "127.0.0.1:9090" });
console.log("dashboard at", node.httpUrl);
