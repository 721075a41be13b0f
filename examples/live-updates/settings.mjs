// A live settings page. Open http://127.0.0.1:3000 in two tabs, and save a setting in one of them. An argument gives another port.
import { EventEmitter } from "node:events";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { connect } from "hedgerow-client";

const PAGE = `<!doctype html>
<title>Settings</title>
<form><input name="key" required> <input name="value"> <button>Save</button></form>
<pre></pre>
<script type="module">
  const [form, shown] = document.querySelectorAll("form, pre");
  form.onsubmit = async (event) => {
    event.preventDefault();
    const url = "/settings?" + new URLSearchParams({ key: form.key.value });
    const response = await fetch(url, { method: "PUT", body: form.value.value }).catch(() => null);
    if (!response?.ok) alert("The setting may not be saved.");
  };
  function listen() {
    const events = new EventSource("/events");
    events.onmessage = ({ data }) => (shown.textContent = JSON.stringify(JSON.parse(data), null, 2));
    events.onerror = () => events.readyState === EventSource.CLOSED && setTimeout(listen, 5_000);
  }
  listen();
</script>`;

// The nodes of `hedgerow dev`. If one fails, the client goes on at the next.
const NODES = ["http://127.0.0.1:9090", "http://127.0.0.1:9091", "http://127.0.0.1:9092"];
const cluster = connect(NODES, { closeOnSignal: true });
const changes = new EventEmitter().setMaxListeners(0);
const settings = await cluster.mirror("settings/", { onChange: () => changes.emit("change") });

/** @param {import("node:http").ServerResponse} response */
function streamSettings(response) {
  response.writeHead(200, { "content-type": "text/event-stream", "x-accel-buffering": "no" });
  let isBehind = false;
  function send() {
    isBehind = response.writableNeedDrain; // a slow browser gets the newest settings later
    if (isBehind) return;
    const values = Object.fromEntries([...settings].map(([key, { value }]) => [key, value]));
    response.write(`data: ${JSON.stringify(values)}\n\n`);
  }
  send();
  changes.on("change", send);
  response.on("drain", () => isBehind && send());
  const heartbeat = setInterval(() => response.write(":\n\n"), 15_000);
  response.on("close", () => {
    clearInterval(heartbeat);
    changes.off("change", send);
  });
}

createServer(async (request, response) => {
  try {
    // Check here that the user may read or change the settings.
    const { pathname, searchParams } = new URL(request.url ?? "/", "http://localhost");
    const key = searchParams.get("key");
    if (pathname === "/") response.writeHead(200, { "content-type": "text/html" }).end(PAGE);
    else if (pathname === "/events") streamSettings(response);
    else if (pathname === "/settings" && request.method === "PUT" && key) {
      await cluster.put(`settings/${key}`, await text(request));
      response.writeHead(204).end();
    } else response.writeHead(404).end();
  } catch (error) {
    console.error(error);
    response.writeHead(500).end();
  }
}).listen(Number(process.argv[2] ?? 3000), "127.0.0.1");
