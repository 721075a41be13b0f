import { describe, expect, test } from "bun:test";
import { mkdir, symlink } from "node:fs/promises";
import { dirname, join } from "node:path";
import { atEnd } from "../../kit/at-end.ts";
import { freePlaces, Node, type FreePlace } from "../../process/processes.ts";
import { freePort } from "../../kit/ports.ts";
import { until } from "../../kit/wait.ts";
import {
  RELEASE_0BEBC475,
  RELEASE_32E72245,
  RELEASE_3CA1CB9,
  RELEASE_104A0BD9,
  RELEASE_57A2479A,
  RELEASE_91C23CB3,
  RELEASE_DD91C41B,
  RELEASE_FAB46E51,
  RELEASE_30618175,
  RELEASE_18001A7E6,
  RELEASES_TO_RUN,
  type Release,
} from "../../kit/released.ts";
import { Project, TIMEOUT_MS } from "./package-kit.ts";

const ROOT = join(import.meta.dir, "../../..");
const LEASE = "60s";
const STORE = 'store: "sqlite:./hedgerow.db",';

/** Each release with the file that has its tour of the library, and a line that the tour prints. */
const TOURS: readonly (readonly [release: Release, page: string, line: string])[] = [
  [RELEASE_3CA1CB9, "README.md", "permit of ADDRESS"],
  [RELEASE_104A0BD9, "docs/LIBRARY.md", "one of three permits: exports"],
  [RELEASE_57A2479A, "docs/LIBRARY.md", "one of three permits: exports"],
  [RELEASE_91C23CB3, "docs/reference/library.md", "one of three permits: exports"],
  [RELEASE_DD91C41B, "docs/reference/library.md", "one of three permits: exports"],
  [RELEASE_32E72245, "examples/library/tour.ts", "one of three permits: exports"],
  [RELEASE_0BEBC475, "examples/library/tour.ts", "one of three permits: exports"],
  [RELEASE_FAB46E51, "examples/library/tour.ts", "one of three permits: exports"],
  [RELEASE_30618175, "examples/library/tour.ts", "one of three permits: exports"],
  [RELEASE_18001A7E6, "examples/library/tour.ts", "one of three permits: exports"],
];

/** Output of a program or of a page's first example, with ADDRESS and TIME instead of addresses and times. */
async function runExample(project: Project, page: string, library: string): Promise<string[]> {
  const [, example = page] = /```ts\n(.*?)```/s.exec(page) ?? [];
  expect(example).toContain(STORE);
  const folder = `program-${Bun.randomUUIDv7()}`;
  await mkdir(join(project.folder, folder, "node_modules"), { recursive: true });
  await symlink(library, join(project.folder, folder, "node_modules/hedgerow"));
  const program = example
    .replace(/lease: "\w+",/, "")
    .replace(STORE, `${STORE} lease: "${LEASE}", address: "127.0.0.1:${freePort()}",`);
  await project.write(`${folder}/program.ts`, program);
  const output = await project.run(process.execPath, `${folder}/program.ts`);
  return output
    .replace(/127\.0\.0\.1:\d+/g, "ADDRESS")
    .replace(/[\d-]+T[\d:]+Z/g, "TIME")
    .split("\n")
    .sort();
}

describe.each(TOURS.map((tour) => [tour[0].name, ...tour] as const))(
  "%s",
  (_, release, page, line) => {
    const cases = [
      ["today's library works beside a released node, on its data", "released"],
      ["the released library works beside today's node, on its data", "today's"],
    ];
    test.each(RELEASES_TO_RUN.includes(release) ? cases : cases.slice(0, 1))(
      "%s",
      async (_name, version) => {
        const project = await Project.create();
        const released = await release.extract(join(project.folder, "released"));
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
        const expected = await runExample(project, release.text(page), libraryOf(program));
        expect(expected).toContain(line);
        expect(await runExample(project, release.text(page), libraryOf(other))).toEqual(expected);
      },
      TIMEOUT_MS,
    );
  },
);
