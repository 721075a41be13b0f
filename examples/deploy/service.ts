// A service with the library. Needs the variables of `hedgerow k8s manifest --mode library --http`.
import { Hedgerow } from "hedgerow";

const node = await Hedgerow.start({
  store: process.env.HEDGEROW_STORE,
  lockName: process.env.HEDGEROW_LOCK_NAME,
  name: process.env.HEDGEROW_NAME,
  spillMemory: process.env.HEDGEROW_SPILL_MEMORY,
  waitForStore: true,
  http: {
    listen: ":9090",
    tokenFile: process.env.HEDGEROW_CLIENT_TOKEN_FILE,
    hosts: process.env.HEDGEROW_HTTP_HOSTS,
    shutdownDelayMs: 6_000, // lets clients move to other pods
  },
});

Bun.serve({ port: 3000, fetch: () => new Response(`${node.leader} leads`) }); // your service
