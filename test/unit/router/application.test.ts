import { expect, test } from "bun:test";
import { Application } from "../../../src/router/application.ts";
import { expectCode } from "../../kit/errors.ts";
import { stallFreeClock } from "../../kit/manual-clock.ts";

const LISTENER = `
  const { port } = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data() {} } });
  console.log(port);
`;

test("a stopped application with a full connection queue is unavailable in time", async () => {
  await using child = Bun.spawn([process.execPath, "-e", LISTENER], { stdout: "pipe" });
  const { value = new Uint8Array() } = await child.stdout.getReader().read();
  const port = Number(new TextDecoder().decode(value));
  child.kill("SIGSTOP");
  const sockets: Bun.Socket[] = [];
  const fill = async () => {
    for (;;) {
      const socket = { data() {}, error() {} };
      sockets.push(await Bun.connect({ hostname: "127.0.0.1", port, socket }));
    }
  };
  // Connections are refused silently once the queue of the listener is full.
  void fill().catch(() => {});
  for (let count = -1; count < sockets.length; await Bun.sleep(200)) count = sockets.length;
  const clock = stallFreeClock();
  const application = new Application(clock, { host: "127.0.0.1", port });
  const begunAt = clock.now();
  await expectCode(application.connect(), "unavailable");
  expect(clock.now() - begunAt).toBeLessThan(3_000);
  for (const socket of sockets) socket.terminate();
  child.kill("SIGKILL");
});
