// A program with the library, which listens once its node has started. Its arguments are its port, and the option `http`.
import { Hedgerow } from "../../src/index.ts";

const [port, http] = process.argv.slice(2);
await Hedgerow.start({
  store: "sqlite:hedgerow.db",
  address: "127.0.0.1:0",
  ...(http && { http }),
});
Bun.serve({ hostname: "127.0.0.1", port: Number(port), fetch: () => new Response("ok\n") });
