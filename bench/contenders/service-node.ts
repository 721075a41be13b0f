// The service of `bench attach` for Node, as a bundle. services.ts has its arguments.
import { once } from "node:events";
import { createServer } from "node:http";
import { attach } from "hedgerow/client";

function serveHttp(port: number): void {
  const server = createServer((request, response) => {
    const chunks: Buffer[] = [];
    request.on("data", (chunk: Buffer) => chunks.push(chunk));
    request.on("end", () => response.end(Buffer.concat(chunks)));
  });
  server.listen(port, "127.0.0.1");
}

async function serveAttached(url: string, tasks: number): Promise<void> {
  const node = await attach(url, { onKey: (data) => data });
  const startTask = (key: string): Promise<void> =>
    new Promise((onStarted) => {
      node.whileOwner(key, ({ signal }) => {
        onStarted();
        return once(signal, "abort");
      });
    });
  await Promise.all(Array.from({ length: tasks }, (_, i) => startTask(`tenant-${i}`)));
  console.log("ready");
}

const [mode, target = "", tasks] = process.argv.slice(2);
if (mode === "http") serveHttp(Number(target));
else await serveAttached(target, Number(tasks));
