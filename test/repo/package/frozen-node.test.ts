// A service on Node, with the package's generated files, beside a node that is stopped in real time.
import { expect, test } from "bun:test";
import { mkdir, symlink } from "node:fs/promises";
import { join } from "node:path";
import { serve, startProcess } from "../../kit/cli/serve-kit.ts";
import { until } from "../../kit/wait.ts";
import { Project, TIMEOUT_MS } from "./package-kit.ts";

const ROOT = join(import.meta.dir, "../../..");
const NODES = (process.env.TEST_NODES ?? "node").split(":");
/** Longer than a quiet connection and its unanswered ping together. */
const FROZEN_MS = 14_000;

const PUT = { method: "POST", body: "config new" };

/**
 * An error of a failed ping needs a listener for one turn of the event loop. So the turns are long, as in a busy service, and
 * the clients that wait for a lock are at different points of their waits.
 */
const SERVICE = `
import { setTimeout } from "node:timers/promises";
import { connect } from "hedgerow/client";
const address = process.argv[2];
const cluster = connect(address);
await cluster.lock("shared", { leaseMs: 600_000 }).acquire();
for (let i = 0; i < 32; i++) {
  const other = connect(address);
  other.whileLocked("own/" + i, () => {});
  other.whileLocked("shared", () => {});
  await setTimeout(250);
}
await cluster.mirror("config", { onChange: () => console.log("changed") });
cluster.whileLocked("mailer", () => console.log("locked"));
setInterval(() => cluster.put("count", "1").then(() => console.log("written"), () => {}), 200);
setInterval(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100), 1);
`;

test.each(NODES)(
  "a node is frozen for 14 s: a service on %s stays, and takes up its work",
  async (runtime) => {
    const project = await Project.create();
    await mkdir(join(project.folder, "node_modules"));
    await symlink(ROOT, join(project.folder, "node_modules/hedgerow"));
    await project.write("service.mjs", SERVICE);
    const node = await serve(project.folder);
    const service = startProcess(["service.mjs", node.url], project.folder, {}, [runtime]);
    await service.waitForOutput(/locked.*written|written.*locked/s);

    node.process.child.kill("SIGSTOP");
    await Bun.sleep(FROZEN_MS);
    service.stdout = "";
    node.process.child.kill("SIGCONT");

    await until("a put", async () => (await fetch(`${node.url}/put`, PUT)).ok);
    for (const work of [/locked/, /written/, /changed/]) await service.waitForOutput(work);
    expect(service.child.exitCode, service.stderr).toBeNull();
  },
  TIMEOUT_MS,
);
