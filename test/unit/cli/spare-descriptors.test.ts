import { expect, test } from "bun:test";
import { connect } from "node:net";
import { atEnd } from "../../kit/at-end.ts";
import { Hedgerow } from "../../../src/hedgerow.ts";
import { PROGRAM, testFolder } from "../../kit/cli/process-kit.ts";
import { LONG } from "../../kit/long.ts";
import { until } from "../../kit/wait.ts";
import { serve } from "../../kit/cli/serve-kit.ts";

const ANY_PORT = "127.0.0.1:0";
// 1,024 is Debian's default limit for a process.
const MAX_FILES = LONG ? 1_024 : 256;

test.each(["http", "grpc"])(
  "more idle %s clients than file descriptors: the node still leads, accepts peers, and later serves clients again",
  async (kind) => {
    const folder = await testFolder();
    const limited = ["sh", "-c", `ulimit -n ${MAX_FILES}; exec "$@"`, "sh", ...PROGRAM];
    const node = await serve(folder, ["--grpc-addr", ANY_PORT], limited);
    const log = () => node.process.stderr;
    const grpc = /grpc=127\.0\.0\.1:(\d+)/.exec(log())?.[1];
    const port = Number(kind === "http" ? new URL(node.url).port : grpc);
    const sockets = Array.from(
      { length: MAX_FILES + 76 },
      () => connect(port, "127.0.0.1").on("error", () => {}), // the port is closed to some
    );
    const leave = () => {
      for (const socket of sockets) socket.destroy();
    };
    atEnd(leave);
    await until("the port is closed", () => log().includes("no file descriptors left"));
    const store = `sqlite:${folder}/hedgerow.db`;
    const peer = await Hedgerow.start({ store, address: ANY_PORT });
    await peer.put("key", "value");
    expect(peer.isLeader).toBe(false);
    await peer.stop();

    leave();
    await until("the port is open", () => log().includes("can connect again"));
    expect((await fetch(`${node.url}/livez`)).status).toBe(200);
    expect(log()).not.toContain("no longer leading");
    node.process.child.kill("SIGTERM");
    expect(await node.process.ended()).toBe(0);
  },
);
