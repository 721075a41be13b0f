import { afterAll, beforeAll, beforeEach, expect, test } from "bun:test";
import { copyFile, mkdir, mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { atEnd } from "../kit/at-end.ts";
import { resourcesOf, startOf } from "../repo/deploy/resources.ts";
import { freshDatabase } from "../kit/spanner/database.ts";
import { describeWithEmulator } from "../kit/spanner/rule.ts";
import { makeBase, NONROOT } from "./base-image.ts";
import {
  Container,
  type ContainerOptions,
  makeData,
  MISSING_FOR_CONTAINERS,
  ready,
} from "./container.ts";
import { describeUnless } from "../kit/root.ts";
import { BINARY, type Status } from "./processes.ts";
import { freePorts } from "../kit/ports.ts";
import { until } from "../kit/wait.ts";

/** Makes the image's root: the base, the binary and the data folder, as in the Dockerfile. */
async function makeImage(): Promise<string> {
  const root = await mkdtemp(join(tmpdir(), "hedgerow-image-"));
  await makeBase(root);
  await mkdir(join(root, "data"));
  await copyFile(BINARY, join(root, "hedgerow"));
  return root;
}

describeUnless(MISSING_FOR_CONTAINERS, "the image", () => {
  let root: string;
  let image: ContainerOptions;
  beforeAll(async () => {
    root = await makeImage();
  });
  beforeEach(async () => {
    image = { root, data: await makeData() };
  });
  afterAll(() => rm(root, { recursive: true }));

  test("prints version, help and manifest in an empty directory", async () => {
    for (const [args, said] of [
      [["--version"], /^\d+\.\d+\.\d+\n$/],
      [["--help"], /^Usage: hedgerow /],
      [
        [
          "k8s",
          "manifest",
          "--image",
          "ours:1",
          "--store",
          "spanner:projects/my-project/instances/ours/databases/ours",
        ],
        /^apiVersion: v1\n/,
      ],
    ] as const) {
      const { code, stdout, stderr } = await Container.run(image, ...args);
      expect({ args, code, stderr }).toEqual({ args, code: 0, stderr: "" });
      expect(stdout).toMatch(said);
    }
    expect(await readdir(image.data)).toEqual([]);
  });

  test("runs on a read-only root, as process 1 and an unprivileged user, and stops with 0", async () => {
    const [peer = 0, http = 0] = freePorts(2);
    const listeners = ["--peer-addr", `127.0.0.1:${peer}`, "--http-addr", `:${http}`];
    await using container = new Container(image, ["serve", ...listeners, "--open"]);
    const pid = await container.pid();
    const status = await Bun.file(`/proc/${pid}/status`).text();
    for (const line of [
      new RegExp(`^Uid:(\\s+${NONROOT}){4}$`, "m"),
      new RegExp(`^Gid:(\\s+${NONROOT}){4}$`, "m"),
      /^Groups:\s*$/m,
      /^NSpid:\s+\d+\s+1$/m,
      /^CapPrm:\s+0+$/m,
      /^NoNewPrivs:\s+1$/m,
    ])
      expect(status).toMatch(line);
    const mounts = (await Bun.file(`/proc/${pid}/mountinfo`).text()).trimEnd().split("\n");
    const places = mounts.map((mount) => mount.split(" ").slice(4, 6));
    expect(places.map(([place, options]) => `${place} ${options?.slice(0, 2)}`).sort()).toEqual([
      "/ ro",
      "/data rw",
      "/proc rw",
    ]);

    await ready(http);
    expect(await demo(http, "/put", "key some value")).toContain("key=key, value=some value");
    expect(await demo(http, "/get", "key")).toContain("[{Key:key Value:some value Timestamp:");
    const checks = await Container.run(image, "doctor", ...listeners);
    expect(checks).toMatchObject({ code: 0, stderr: "" });
    expect(checks.stdout).not.toContain("FAIL");

    const { code, stdout, stderr } = await container.stop();
    expect({ code, stdout }).toEqual({ code: 0, stdout: "" });
    const complaints = stderr.split("\n").filter((line) => /ERROR|WARN/.test(line));
    expect(complaints).toEqual([]);
    expect(await readdir(image.data)).toContain("hedgerow.db");
  });

  test("writes only to its data directory, and names the file that it cannot write elsewhere", async () => {
    const { code, stdout, stderr } = await Container.run(image, "serve", "--store", "sqlite:/x.db");
    expect({ code, stdout }).toEqual({ code: 1, stdout: "" });
    expect(stderr).toContain("/x.db");
    expect(stderr).not.toMatch(/\n\s+at /);
    expect(await readdir(image.root)).not.toContain("x.db");
  });

  describeWithEmulator("as the manifest starts it, on Spanner", () => {
    test("two pods form one cluster; stopping the leader fails no call", async () => {
      await using database = await freshDatabase([]);
      const env = { SPANNER_EMULATOR_HOST: database.host };
      const store = `spanner:${database.path}`;
      const { stdout } = await Container.run(image, "k8s", "manifest", "--store", store);
      const { Deployment } = resourcesOf(stdout);
      const pod = Deployment.spec.template.spec;
      expect(pod.securityContext).toMatchObject({ runAsUser: NONROOT, runAsGroup: NONROOT });
      expect(pod.containers[0].volumeMounts.map(({ mountPath }) => mountPath)).toEqual([
        "/data",
        "/etc/hedgerow/clients",
      ]);
      const applied = await Container.run({ ...image, env }, "schema", "apply", "--store", store);
      expect(applied).toMatchObject({ code: 0, stderr: "" });

      // In Kubernetes each pod has its own address. Here each pod has its own ports.
      const startPod = async () => {
        const [peer = 0, http = 0] = freePorts(2);
        const fields = { "status.podIP": "127.0.0.1", "metadata.namespace": "ours" };
        const start = startOf(pod.containers[0], fields);
        const ports = { ":8080": `:${peer}`, ":9090": `:${http}` };
        const args = start.args.map((arg) =>
          Object.entries(ports).reduce((text, [from, to]) => text.replace(from, to), arg),
        );
        const data = await makeData();
        // Replaces the mounted folder of the Secret.
        await writeFile(join(data, "tokens"), `rw ${TOKEN}\n`);
        const tokens = { HEDGEROW_CLIENT_TOKEN_FILE: "/data/tokens" };
        const podEnv = { ...start.env, ...tokens, ...env };
        const container = new Container({ ...image, data, env: podEnv }, args);
        atEnd(() => container[Symbol.asyncDispose]());
        return { container, http };
      };
      const first = await startPod();
      await ready(first.http);
      const second = await startPod();
      await ready(second.http);

      await until("the first leads", async () => (await leads(first.http)) === true);
      expect(await demo(second.http, "/put", "key one")).toContain("value=one");
      expect(await demo(first.http, "/get", "key")).toContain("Value:one ");
      expect((await first.container.stop()).code).toBe(0);
      await until("the second leads", async () => (await leads(second.http)) === true);
      expect(await demo(second.http, "/put", "key two")).toContain("value=two");
      expect(await demo(second.http, "/get", "key")).toContain("Value:two ");
      const { code, stderr } = await second.container.stop();
      expect(code).toBe(0);
      for (const line of stderr.trimEnd().split("\n")) expect(() => JSON.parse(line)).not.toThrow();
    });
  });
});

const TOKEN = "0123456789abcdef0123456789abcdef";
const AUTHORIZATION = { authorization: `Bearer ${TOKEN}` };

async function demo(port: number, path: string, body: string): Promise<string> {
  const init = { method: "POST", body, headers: AUTHORIZATION };
  const response = await fetch(`http://127.0.0.1:${port}${path}`, init);
  return response.text();
}

async function leads(port: number): Promise<boolean | undefined> {
  const headers = { "content-type": "application/json", ...AUTHORIZATION };
  const url = `http://127.0.0.1:${port}/hedgerow.v1.HedgerowService/Status`;
  const response = await fetch(url, { method: "POST", headers, body: "{}" });
  return ((await response.json()) as Status).isLeader;
}
