import { expect, test } from "bun:test";
import { mkdir, symlink } from "node:fs/promises";
import { dirname, join } from "node:path";
import { atEnd } from "../../kit/at-end.ts";
import { freePlaces, Node, type FreePlace } from "../../process/processes.ts";
import { freePort } from "../../kit/ports.ts";
import { until } from "../../kit/wait.ts";
import { LAST_RELEASE } from "../../kit/released.ts";
import { Project, TIMEOUT_MS } from "./package-kit.ts";

const ROOT = join(import.meta.dir, "../../..");
const LEASE = "60s";
const STORE = 'store: "sqlite:./hedgerow.db",';
/** Without its messages: the node leads here, and refuses what is meant for a handler of the library. */
const TOUR = LAST_RELEASE.text("examples/library/tour.ts").replace(
  /^.*node\.(send|broadcastStream)\(.*\n/gm,
  "",
);

/** Output of the last release's tour with this library, with ADDRESS and TIME instead of addresses and times. */
async function runExample(project: Project, library: string): Promise<string[]> {
  expect(TOUR).toContain(STORE);
  const folder = `program-${Bun.randomUUIDv7()}`;
  await mkdir(join(project.folder, folder, "node_modules"), { recursive: true });
  await symlink(library, join(project.folder, folder, "node_modules/hedgerow"));
  const program = TOUR.replace(/lease: "\w+",/, "").replace(
    STORE,
    `${STORE} lease: "${LEASE}", address: "127.0.0.1:${freePort()}",`,
  );
  await project.write(`${folder}/program.ts`, program);
  const output = await project.run(process.execPath, `${folder}/program.ts`);
  return output
    .replace(/127\.0\.0\.1:\d+/g, "ADDRESS")
    .replace(/[\d-]+T[\d:]+Z/g, "TIME")
    .split("\n")
    .sort();
}

test.each([
  ["today's library works beside a released node, on its data", "released"],
  ["the released library works beside today's node, on its data", "today's"],
])(
  "%s",
  async (_name, version) => {
    const project = await Project.create();
    const released = await LAST_RELEASE.extract(join(project.folder, "released"));
    const today = join(ROOT, "src/main.ts");
    const [program, other] = version === "released" ? [released, today] : [today, released];
    const [place] = freePlaces(1) as [FreePlace];
    const within = { ...place, within: [process.execPath] };
    const node = new Node(project.folder, within, ["--lease", LEASE], program, {});
    atEnd(async () => {
      node.signal("SIGKILL");
      await node.exited();
    });
    node.start();
    await until("it leads", async () => (await node.status())?.isLeader === true);
    const libraryOf = (path: string) => dirname(dirname(path));
    const expected = await runExample(project, libraryOf(program));
    expect(expected).toContain("one of three permits: exports");
    expect(await runExample(project, libraryOf(other))).toEqual(expected);
  },
  TIMEOUT_MS,
);
