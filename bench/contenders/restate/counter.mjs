// The counter of `bench actors` as a virtual object of Restate. Its argument is its port.
import { createServer } from "node:http2";
import * as restate from "@restatedev/restate-sdk";

const counter = restate.object({
  name: "Counter",
  handlers: {
    /** @param {{ get(name: string): Promise<number | null>, set(name: string, value: number): void }} context */
    async add(context) {
      const count = ((await context.get("count")) ?? 0) + 1;
      context.set("count", count);
      return count;
    },
  },
});

const handler = restate.createEndpointHandler({ services: [counter], logger() {} });
createServer(handler).listen(Number(process.argv[2]), "127.0.0.1");
