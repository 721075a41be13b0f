// Relays a topic to browsers as server-sent events. Try `curl -N 127.0.0.1:3000/rooms/7`.
import { once } from "node:events";
import { createServer } from "node:http";
import { connect, textOf } from "hedgerow-client";

const cluster = connect("http://127.0.0.1:9090");
const RELOAD = "event: reload\ndata:\n\n";

createServer(async (request, response) => {
  const topic = request.url?.match(/^\/(rooms\/\d+)$/)?.[1]; // check here that the user may read it
  if (!topic) return response.writeHead(404).end();
  response.writeHead(200, { "content-type": "text/event-stream", "x-accel-buffering": "no" });
  const left = new AbortController();
  response.on("close", () => left.abort());
  const heartbeat = setInterval(() => response.write(":\n\n"), 15_000);
  try {
    const messages = await cluster.subscribe(topic, { signal: left.signal });
    response.write(RELOAD);
    for await (const { gap, data } of messages) {
      const event = gap ? RELOAD : `data: ${JSON.stringify(textOf(data))}\n\n`;
      if (!response.write(event)) await once(response, "drain", { signal: left.signal });
    }
  } catch (error) {
    if (!left.signal.aborted) console.error(error);
  }
  clearInterval(heartbeat);
  response.end();
}).listen(3000, "127.0.0.1");
