// Greets a chat room, and prints its messages. Start it twice.
import { connect, textOf } from "hedgerow-client";

const cluster = connect("http://127.0.0.1:9090");
const messages = await cluster.subscribe("rooms/7"); // resolves when a node has confirmed it
await cluster.publish("rooms/7", "hello");
for await (const { gap, data } of messages) console.log(gap ? "some may be missing" : textOf(data));
