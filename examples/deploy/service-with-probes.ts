// A service that answers the probes itself. Needs the variables of `hedgerow k8s manifest --mode library`.
import { Hedgerow } from "hedgerow";

const live = (): Response => new Response("ok"); // must not ask the database: Kubernetes restarts pods that fail it
const server = Bun.serve({
  port: 3000,
  routes: { "/livez": live, "/*": () => new Response("starting", { status: 503 }) },
});

const node = await Hedgerow.start({
  store: process.env.HEDGEROW_STORE,
  lockName: process.env.HEDGEROW_LOCK_NAME,
  name: process.env.HEDGEROW_NAME,
  spillMemory: process.env.HEDGEROW_SPILL_MEMORY,
  waitForStore: true,
});

server.reload({
  routes: {
    "/livez": live,
    "/readyz": () =>
      node.serving().then(
        () => new Response("ok"),
        (error) => new Response(`${error}`, { status: 503 }),
      ),
    "/metrics": async () => new Response(await node.metrics()),
  },
});
