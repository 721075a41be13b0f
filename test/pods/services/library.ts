// The service of SERVICE.md for the library.
import { Hedgerow } from "../../../src/index.ts";
import { HANDLERS, report, work } from "./work.ts";

const node = await Hedgerow.start({
  store: process.env.HEDGEROW_STORE,
  lockName: process.env.HEDGEROW_LOCK_NAME,
  shards: 251,
  ...HANDLERS,
});
const probes = Bun.serve({
  port: 3000,
  routes: {
    "/livez": () => new Response("ok"),
    "/readyz": () =>
      node.serving().then(
        () => new Response("ok"),
        (error) => new Response(`${error}`, { status: 503 }),
      ),
  },
});
await work(node, "library");
await node.stop();
await probes.stop();
report("closed");
