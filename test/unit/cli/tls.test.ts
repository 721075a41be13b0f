import { expect, test } from "bun:test";
import { join } from "node:path";
import { TestCluster } from "../../kit/rpc/cluster.ts";
import { cli } from "../../kit/cli/cli-kit.ts";
import { Process, testFolder } from "../../kit/cli/process-kit.ts";
import { serve } from "../../kit/cli/serve-kit.ts";

test("serve --tls files shows the certificate of its files to peers", async () => {
  const { cert, key, ca } = new TestCluster().member("a");
  const folder = await testFolder();
  const flags = Object.entries({ cert, key, ca: ca.join("\n") }).map(async ([name, text]) => {
    await Bun.write(join(folder, name), text);
    return [`--tls-${name}`, join(folder, name)];
  });
  const { process, peer } = await serve(folder, [
    ...["--tls", "files"],
    ...(await Promise.all(flags)).flat(),
  ]);
  const tls = { ca, cert, key, serverName: "hedgerow" };
  const response = await fetch(`https://${peer}/nowhere`, { tls } as BunFetchRequestInit);
  // The handshake succeeded. The request names no cluster.
  expect(response.status).toBe(400);
  process.child.kill();
  expect(await process.ended()).toBe(0);
});

test("ca rotate adds a new CA beside the current one, once", async () => {
  const folder = await testFolder();
  const rotate = () => cli(["ca", "rotate", "--store", `sqlite:${folder}/hedgerow.db`]);
  const none = await rotate();
  expect(none.code).toBe(1);
  expect(none.stderr).toContain("the first node that starts with --tls auto makes one");
  expect(none.stderr).toContain(`${folder}/hedgerow.db has no authority yet`);
  await serve(folder);
  const rotated = await rotate();
  expect(rotated).toMatchObject({ code: 0, stderr: "" });
  expect(rotated.stdout).toContain(
    `authority 2 is in sqlite:${folder}/hedgerow.db: nodes trust it within 5 min`,
  );
  expect((await rotate()).stderr).toContain("authority 2 is not yet used by all nodes");
});

test("ca rotate without --store names the file that it has changed, also in JSON", async () => {
  const folder = await testFolder();
  await serve(folder);
  const rotate = new Process(["ca", "rotate", "--json"], folder);
  expect(await rotate.ended()).toBe(0);
  expect(JSON.parse(rotate.stdout)).toEqual({ id: 2, store: "sqlite:./hedgerow.db" });
});
