// Sends to the leader, and broadcasts to all nodes. Needs the service of this folder.
import { connect, textOf } from "hedgerow-client";

const cluster = connect("http://127.0.0.1:9090");
console.log(textOf(await cluster.send("Ada"))); // the leader's reply
for (const reply of await cluster.broadcast("user-1")) {
  console.log(reply.node, "error" in reply ? reply.error.message : textOf(reply.data));
}
