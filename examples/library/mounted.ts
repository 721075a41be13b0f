// Runs a node on a port of the program's own server. Needs only Bun.
import { Hedgerow } from "hedgerow";

const node = await Hedgerow.start({
  store: "none",
  tls: "none",
  address: "127.0.0.1:3000",
  listen: false,
});
const { route, fetch } = node.handler();
Bun.serve({
  port: 3000,
  idleTimeout: 120,
  routes: { [route]: fetch, "/": () => new Response("hello") },
});
