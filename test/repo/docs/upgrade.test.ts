// The migration of operate/postgres.md, and the changelog's last release. test/pods/update.test.ts follows operate/upgrade.md.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { temporaryFolder } from "../../kit/at-end.ts";
import { freePort } from "../../kit/ports.ts";
import { releasedTables } from "../../kit/postgres/released-tables.ts";
import { findPostgres } from "../../kit/postgres/server.ts";
import { LAST_RELEASE } from "../../kit/released.ts";
import { managedPostgres } from "./managed-postgres.ts";
import { ROOT } from "./manual.ts";
import { blockWith, runCommands } from "./shell.ts";

const PAGE = "docs/operate/postgres.md";
const TIMEOUT_MS = 480_000;

test.skipIf(findPostgres() === null)(
  "a user with the rights of operate/postgres.md sees the owner's migration of the tables of 0.1.0",
  async () => {
    const folder = await temporaryFolder();
    const { admin, examples, host } = await managedPostgres();
    await admin(releasedTables("locktable", "logtable"));
    await admin(`CREATE ROLE hedgerow LOGIN; ${blockWith(PAGE, "GRANT SELECT")}`);
    const commands = `${blockWith(PAGE, "schema apply", examples)}hedgerow doctor\n`;
    const printed = await runCommands(commands, folder, {
      HEDGEROW_STORE: `postgres://hedgerow@${host}/my_database`,
      HEDGEROW_HTTP_ADDR: `127.0.0.1:${freePort()}`,
      HEDGEROW_PEER_ADDR: `127.0.0.1:${freePort()}`,
    });
    expect(printed).toContain("added order of logtable");
    expect(printed).toMatch(/^ok +migration +the log table has its order$/m);
  },
  TIMEOUT_MS,
);

test("the changelog has the version, the commit and the date of the last release", async () => {
  const { version } = JSON.parse(LAST_RELEASE.text("package.json"));
  const date = (await Bun.$`git show -s --format=%cs ${LAST_RELEASE.name}`.cwd(ROOT).text()).trim();
  expect(await Bun.file(join(ROOT, "CHANGELOG.md")).text()).toContain(
    `## ${version}\n\nCommit \`${LAST_RELEASE.name}\`, ${date}.\n`,
  );
});
