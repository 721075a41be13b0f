// The steps of operate/older-releases.md, and the releases of the changelog. test/pods/update.test.ts follows operate/upgrade.md.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { temporaryFolder } from "../../kit/at-end.ts";
import { freePort } from "../../kit/ports.ts";
import { findPostgres } from "../../kit/postgres/server.ts";
import { RELEASE_104A0BD9, RELEASES } from "../../kit/released.ts";
import { managedPostgres } from "./managed-postgres.ts";
import { ROOT } from "./manual.ts";
import { blockWith, runCommands } from "./shell.ts";

const OLDER = "docs/operate/older-releases.md";
const TIMEOUT_MS = 480_000;

test.skipIf(findPostgres() === null)(
  "a user with the rights of operate/postgres.md sees the owner's migration of older tables",
  async () => {
    const folder = await temporaryFolder();
    const older = await RELEASE_104A0BD9.extract(join(folder, "older"));
    const { admin, examples, host } = await managedPostgres();
    await Bun.$`${process.execPath} ${older} schema apply --store postgres://admin@${host}/my_database`.quiet();
    await admin(
      `CREATE ROLE hedgerow LOGIN; ${blockWith("docs/operate/postgres.md", "GRANT SELECT")}`,
    );
    const printed = await runCommands(blockWith(OLDER, "schema apply", examples), folder, {
      HEDGEROW_STORE: `postgres://hedgerow@${host}/my_database`,
      HEDGEROW_HTTP_ADDR: `127.0.0.1:${freePort()}`,
      HEDGEROW_PEER_ADDR: `127.0.0.1:${freePort()}`,
    });
    expect(printed).toContain("added order of logtable");
    expect(printed).toMatch(/^ok +migration +the log table has its order$/m);
  },
  TIMEOUT_MS,
);

test.each(RELEASES.map((release) => [release.name, release] as const))(
  "the changelog has the version and the date of %s, and only the early release lacks `keys`",
  async (commit, release) => {
    const changelog = await Bun.file(join(ROOT, "CHANGELOG.md")).text();
    const heading = new RegExp(`^## (The early )?(\\S+)\n\nCommit \`${commit}\`, (\\S+)\\.$`, "m");
    const [, early, listed, date] = heading.exec(changelog) ?? [];
    expect(await Bun.$`git show -s --format=%cs ${commit}`.cwd(ROOT).text()).toBe(`${date}\n`);
    const program = await release.extract(await temporaryFolder());
    expect(await Bun.$`${process.execPath} ${program} --version`.text()).toBe(`${listed}\n`);
    const help = await Bun.$`${process.execPath} ${program} --help`.text();
    expect(help.includes("\n  keys ")).toBe(early === undefined);
  },
  TIMEOUT_MS,
);
