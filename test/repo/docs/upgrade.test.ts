// Follows operate/upgrade.md on a real PostgreSQL, with older releases in real pods.
import { expect, test } from "bun:test";
import { cp } from "node:fs/promises";
import { join } from "node:path";
import { version } from "../../../package.json";
import { temporaryFolder } from "../../kit/at-end.ts";
import { LONG } from "../../kit/long.ts";
import { freePort } from "../../kit/ports.ts";
import { findPostgres } from "../../kit/postgres/server.ts";
import { type Release, RELEASE_104A0BD9, RELEASES, LAST_RELEASE } from "../../kit/released.ts";
import { type Namespace, poll } from "../../pods/cluster/namespace.ts";
import { hedgerowImage } from "../../pods/images.ts";
import { describeInPods } from "../../pods/scenario.ts";
import { managedPostgres } from "./managed-postgres.ts";
import { ROOT } from "./manual.ts";
import { blockWith, runCommands } from "./shell.ts";

const PAGE = "docs/operate/upgrade.md";
const OLDER = "docs/operate/older-releases.md";
const DEPLOY = "docs/operate/deploy.md";
const TIMEOUT_MS = 480_000;
const IN_POD = "kubectl -n my-namespace exec deployment/hedgerow -- /hedgerow";
const TOKEN = "--token-file /etc/hedgerow/clients/tokens";

/** The releases with a Deployment on PostgreSQL. Of the older ones the extended suite has the last with log format 1. */
const DEPLOYED = LONG ? [RELEASE_104A0BD9, LAST_RELEASE] : [LAST_RELEASE];

async function updateAndRollBack(namespace: Namespace, release: Release): Promise<void> {
  const olderVersion: string = JSON.parse(release.text("package.json")).version;
  // The older release has neither these flags nor that parameter.
  const lacking =
    release === LAST_RELEASE
      ? {}
      : {
          "--store-secret hedgerow-store --root-cert root.pem": "",
          "PGSSLROOTCERT=root.pem": "",
          "schema=hedgerow&sslmode=verify-full": "sslmode=require",
        };
  const sources = await temporaryFolder();
  await release.extract(sources, "scripts");
  await Bun.$`${process.execPath} scripts/build.ts`.cwd(sources).quiet();
  const older = join(namespace.folder, "hedgerow");
  await cp(join(sources, "dist/hedgerow"), older);
  await namespace.cluster.load(hedgerowImage(olderVersion, (path) => cp(older, path)));
  await namespace.shell(
    `hedgerow() { '${older}' "$@"; }
    ${blockWith(DEPLOY, "export HEDGEROW_STORE", lacking)}
    ${blockWith(DEPLOY, "my-namespace --image", { [version]: olderVersion, ...lacking })}
    kubectl -n my-namespace rollout status deployment/hedgerow
    ${IN_POD} put before old ${TOKEN}`,
  );
  expect(await namespace.shell(blockWith(PAGE, "--version"))).toStartWith(`${olderVersion}\n`);

  const check = `export PGSSLROOTCERT=root.pem\n${blockWith(PAGE, "get secret")}`;
  expect(await namespace.shell(check)).toMatch(/^ok +store /m);
  await namespace.shell(blockWith(PAGE, "set image"));
  await namespace.untilRolledOut();
  await poll("format 2", async () => /^log +format 2$/m.test(await namespace.hedgerow("status")));
  const checked = await namespace.shell(blockWith(PAGE, "/hedgerow status"));
  expect(
    checked.match(new RegExp(` participant +\\d+ +${RegExp.escape(version)}$`, "gm")),
  ).toHaveLength(3);
  expect(checked).toContain(`${version} everywhere`);
  await namespace.hedgerow("put", "after", "new", "--ttl", "1h");

  await namespace.shell(blockWith(PAGE, "rollout undo"));
  await namespace.untilRolledOut();
  expect(await namespace.hedgerow("--version")).toBe(`${olderVersion}\n`);
  const values = await namespace.shell(
    `${IN_POD} get before ${TOKEN}; ${IN_POD} get after ${TOKEN}`,
  );
  expect(values).toMatch(/\bold\n.*\bnew\n$/s);
  expect(namespace.restartedContainers()).toEqual([]);
}

describeInPods("the steps of operate/upgrade.md", (scenario) => {
  for (const release of DEPLOYED) {
    scenario(
      `update a Deployment of ${release.name} and roll it back, and its keys stay`,
      (namespace) => updateAndRollBack(namespace, release),
    );
  }
});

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
