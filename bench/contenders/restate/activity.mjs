// The work of `bench activities` as a service of Restate. Its argument is its port.
import { createServer } from "node:http2";
import * as restate from "@restatedev/restate-sdk";

const work = restate.service({
  name: "Work",
  handlers: {
    /**
     * @param {{ run(name: string, effect: () => void): Promise<void> }} context
     * @param {string} input
     */
    async run(context, input) {
      await context.run("effect", () => {
        console.log(input.slice(0, input.indexOf(" ")), performance.timeOrigin + performance.now());
      });
    },
    async ping() {},
  },
  // Like an activity, an invocation then leaves nothing behind.
  options: { journalRetention: 0 },
});

const handler = restate.createEndpointHandler({ services: [work], logger() {} });
createServer(handler).listen(Number(process.argv[2]), "127.0.0.1", () => console.log("ready"));
