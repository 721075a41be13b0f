// A service that listens at once, and is ready when all its actors are served. Needs `hedgerow dev`.
import { createServer } from "node:http";
import { actor, attach, method } from "hedgerow-client";

const actors = ["visits/", "likes/"].map((prefix) =>
  actor({ prefix, initial: { count: 0 }, methods: { add: method([], (state) => ++state.count) } }),
);
const node = await attach("http://127.0.0.1:9090", {
  actors,
  background: true,
  closeOnSignal: true,
});

createServer((request, response) => {
  response.writeHead(request.url === "/ready" && !node.isReady ? 503 : 200).end();
}).listen(3000);
