import { afterAll, beforeAll, expect, test } from "bun:test";
import { mkdir, mkdtemp, readdir, rm, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { BASE_ENV, makeBase, makeBuilder, NONROOT } from "./base-image.ts";
import { Container, makeData, MISSING_FOR_CONTAINERS, ready } from "./container.ts";
import { describeUnless, missingPrograms } from "../kit/root.ts";
import { freePorts } from "../kit/ports.ts";

const repository = join(import.meta.dir, "../..");
const BUILD_MS = 600_000;

/** The image's configuration, as `buildah inspect` prints it. */
interface Config {
  readonly User: string;
  readonly ExposedPorts: Readonly<Record<string, object>>;
  readonly Entrypoint: readonly string[];
  readonly Cmd: readonly string[];
  readonly Volumes: Readonly<Record<string, object>>;
  readonly WorkingDir: string;
  readonly Labels: Readonly<Record<string, string>>;
}

/** Runs buildah, with its storage in one folder. */
class Builder {
  constructor(private readonly folder: string) {}

  async run(...args: string[]): Promise<string> {
    const storage = ["--root", join(this.folder, "store"), "--runroot", join(this.folder, "run")];
    const child = Bun.spawn(["buildah", ...storage, "--storage-driver", "vfs", ...args], {
      cwd: repository,
      stdin: "ignore",
      stdout: "pipe",
      stderr: "pipe",
      timeout: BUILD_MS,
    });
    const [stdout, stderr, code] = await Promise.all([
      new Response(child.stdout).text(),
      new Response(child.stderr).text(),
      child.exited,
    ]);
    if (code !== 0) throw new Error(`buildah ${args[0]} ended with ${code}\n${stdout}${stderr}`);
    return stdout.trim();
  }

  /** Makes an image of the files that `make` puts into an empty folder. */
  async image(name: string, make: (root: string) => Promise<void>): Promise<void> {
    const root = join(this.folder, "root");
    await mkdir(root);
    await make(root);
    const container = await this.run("from", "scratch");
    await this.run("add", container, root, "/");
    const env = Object.entries(BASE_ENV).flatMap(([key, value]) => ["--env", `${key}=${value}`]);
    await this.run("config", ...env, container);
    await this.run("commit", "--rm", container, name);
    await rm(root, { recursive: true });
  }
}

const missing = MISSING_FOR_CONTAINERS ?? missingPrograms("buildah");

describeUnless(missing, "the Dockerfile", () => {
  let folder: string;
  let config: Config;
  /** The image's files. */
  let root: string;

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), "hedgerow-build-"));
    const builder = new Builder(folder);
    await builder.image("docker.io/oven/bun:1.5.0", makeBuilder);
    await builder.image("gcr.io/distroless/base-debian13:nonroot", makeBase);
    // The build uses the packages that bun has downloaded on this machine.
    const cache = (await Bun.$`${process.execPath} pm cache`.text()).trim();
    const flags = ["--pull-never", "--isolation", "chroot"];
    const cached = ["--volume", `${cache}:/root/.bun/install/cache`];
    await builder.run("build", ...flags, ...cached, "-t", "hedgerow", ".");
    const inspected = await builder.run("inspect", "--type", "image", "hedgerow");
    config = (JSON.parse(inspected) as { OCIv1: { config: Config } }).OCIv1.config;
    root = await builder.run("mount", await builder.run("from", "--pull-never", "hedgerow"));
  }, BUILD_MS);

  afterAll(() => rm(folder, { recursive: true }));

  test("runs the binary as the base's user, in a writable directory", async () => {
    expect(config).toMatchObject({
      User: `${NONROOT}:${NONROOT}`,
      WorkingDir: "/data",
      Volumes: { "/data": {} },
      ExposedPorts: { "8080/tcp": {}, "9090/tcp": {} },
      Entrypoint: ["/hedgerow"],
      Cmd: ["serve"],
    });
    const data = await stat(join(root, "data"));
    expect([data.uid, data.gid]).toEqual([NONROOT, NONROOT]);
  });

  test("adds only the binary, its licences and its directory to the base", async () => {
    const base = join(folder, "base");
    await mkdir(base);
    await makeBase(base);
    const all = async (at: string) => (await readdir(at, { recursive: true })).sort();
    const added = (await all(root)).filter((path) => !path.startsWith("dev"));
    const licenses = ["licenses", "licenses/LICENSE", "licenses/THIRD-PARTY-LICENSES"];
    expect(added).toEqual([...(await all(base)), "data", "hedgerow", ...licenses].sort());
    const { size, mode, uid } = await stat(join(root, "hedgerow"));
    expect(size).toBeLessThan(200e6);
    expect({ mode: mode & 0o777, uid }).toEqual({ mode: 0o755, uid: 0 });
  });

  test("has the notices of the binary's parts, and its label names the LGPL", async () => {
    const notices = await Bun.file(join(root, "licenses/THIRD-PARTY-LICENSES")).text();
    for (const part of ["\nhono ", "\nbrotli, in Bun\n", "GNU LIBRARY GENERAL PUBLIC LICENSE"])
      expect(notices).toContain(part);
    expect(config.Labels["org.opencontainers.image.licenses"]).toContain(" AND LGPL-2.0");
  });

  test("the image runs on a read-only root", async () => {
    const data = await makeData();
    const [peer = 0, http = 0] = freePorts(2);
    const env = {
      HEDGEROW_PEER_ADDR: `127.0.0.1:${peer}`,
      HEDGEROW_HTTP_ADDR: `127.0.0.1:${http}`,
    };
    await using container = new Container({ root, data, env }, config.Cmd);
    await ready(http);
    const put = { method: "POST", body: "key value" };
    const answer = await fetch(`http://127.0.0.1:${http}/put`, put);
    expect(await answer.text()).toContain("key=key, value=value");
    expect((await container.stop()).code).toBe(0);
    expect(await readdir(data)).toContain("hedgerow.db");
  });
});
