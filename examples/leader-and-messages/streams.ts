// Streams messages to the leader, and prints its replies.
import { Hedgerow, textOf } from "hedgerow";

await using node = await Hedgerow.start({
  async *onStream(messages) {
    for await (const message of messages) yield `${message.length} bytes`; // on the leader
  },
});

async function* numbers() {
  for (let i = 8; i < 11; i++) yield `${i}`; // runs only as fast as the leader reads
}
for await (const reply of node.streamToLeader(numbers())) {
  console.log(textOf(reply)); // `break` ends both sides
}
