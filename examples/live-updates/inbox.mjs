// Relays each version of a key as a server-sent event. A browser resumes at any pod, by `Last-Event-ID`.
import { once } from "node:events";
import { createServer } from "node:http";
import { connect, HedgerowError } from "hedgerow-client";

const cluster = connect("http://127.0.0.1:9090");

createServer(async (request, response) => {
  const key = "inbox/ada"; // take the name from the user's session
  const fromId = `${request.headers["last-event-id"] ?? ""}`; // "" begins with the oldest version
  response.writeHead(200, { "content-type": "text/event-stream", "x-accel-buffering": "no" });
  const left = new AbortController();
  response.on("close", () => left.abort());
  const heartbeat = setInterval(() => response.write(":\n\n"), 15_000);
  try {
    for await (const { id, value } of cluster.watch(key, { fromId, signal: left.signal })) {
      const event = `id: ${id}\ndata: ${JSON.stringify(value)}\n\n`;
      if (!response.write(event)) await once(response, "drain", { signal: left.signal });
    }
  } catch (error) {
    // If that version is gone, the empty id makes the browser start with the oldest again.
    const isGone = HedgerowError.is(error, "invalid_argument", "expired");
    if (isGone) response.write("event: reset\nid:\ndata:\n\n");
    else if (!left.signal.aborted) console.error(error);
  }
  clearInterval(heartbeat);
  response.end();
}).listen(3000, "127.0.0.1");
