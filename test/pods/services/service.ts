// The service of SERVICE.md for Node.
import { createServer } from "node:http";
import { attach, connect } from "hedgerow/client";
import { HANDLERS, report, role, work } from "./work.ts";

const { HEDGEROW_SERVER: server = "", HEDGEROW_TOKEN: token } = process.env;
const cluster =
  role === "client" ? connect(server, { token }) : await attach(server, { token, ...HANDLERS });
createServer().listen(3000).unref();
await work(cluster, "Node");
await cluster.close();
report("closed");
