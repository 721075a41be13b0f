// A service on Node that replies with each key's message: `attach URL`, or `listen PORT` for `--on-key`.
import { createServer } from "node:http";
import { attach, silentLogger } from "hedgerow/client";

const [mode, target = ""] = process.argv.slice(2);

if (mode === "attach") {
  await attach(target, { onKey: (data) => data, logger: silentLogger });
} else {
  createServer((request, response) => {
    const chunks: Buffer[] = [];
    request.on("data", (chunk: Buffer) => chunks.push(chunk));
    request.on("end", () => response.end(Buffer.concat(chunks)));
  }).listen(Number(target), "127.0.0.1");
}
