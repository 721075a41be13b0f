// Starts a node, which stops by itself at SIGTERM or Ctrl-C. Needs only Bun.
import { Hedgerow } from "hedgerow";

const node = await Hedgerow.start();
console.log("started at", node.address);
