// Streams two messages to the leader, whose handler replies to each.
import { attach, textOf } from "hedgerow-client";

const node = await attach("http://127.0.0.1:9090", {
  async *onStream(messages) {
    for await (const message of messages) yield textOf(message).toUpperCase(); // on the leader
  },
});
for await (const reply of node.streamToLeader(["one", "two"])) console.log(textOf(reply));
await node.close();
