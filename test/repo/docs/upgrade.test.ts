// Follows operate/upgrade.md on a real PostgreSQL, with pods of older releases as processes.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { version } from "../../../package.json";
import { temporaryFolder } from "../../kit/at-end.ts";
import { LONG } from "../../kit/long.ts";
import { freePort } from "../../kit/ports.ts";
import { findPostgres } from "../../kit/postgres/server.ts";
import { RELEASE_104A0BD9, RELEASES, LAST_RELEASE } from "../../kit/released.ts";
import { until } from "../../kit/wait.ts";
import { LoopbackNamespace } from "./loopback-namespace.ts";
import { managedPostgres } from "./managed-postgres.ts";
import { ROOT } from "./manual.ts";
import { blockWith, runCommands } from "./shell.ts";

const PAGE = "docs/operate/upgrade.md";
const DEPLOY = "docs/operate/deploy.md";
const TIMEOUT_MS = 480_000;
const IN_POD = "kubectl -n my-namespace exec deployment/hedgerow -- /hedgerow";
const TOKEN = "--token-file /etc/hedgerow/clients/tokens";

/** The releases with a Deployment on PostgreSQL. Of the older ones the long run has the last with log format 1. */
const DEPLOYED = LONG ? [RELEASE_104A0BD9, LAST_RELEASE] : [LAST_RELEASE];

test.skipIf(findPostgres() === null || Bun.which("kubectl") === null).each(DEPLOYED)(
  "the steps of operate/upgrade.md update a Deployment of $name and roll it back, and its keys stay",
  async (release) => {
    const olderVersion: string = JSON.parse(release.text("package.json")).version;
    // The older release has neither that flag nor that parameter.
    const lacking =
      release === LAST_RELEASE
        ? {}
        : { "--store-secret hedgerow-store": "", "?schema=hedgerow": "" };
    const namespace = await LoopbackNamespace.create();
    const older = await release.extract(join(namespace.folder, "older"));
    namespace.images.set(`registry.example/hedgerow:${olderVersion}`, [process.execPath, older]);
    const { admin, examples } = await managedPostgres();
    await admin(blockWith(DEPLOY, "CREATE ROLE"));
    await namespace.run(
      `hedgerow() { '${process.execPath}' '${older}' "$@"; }
      ${blockWith(DEPLOY, "export HEDGEROW_STORE", { ...examples, ...lacking })}
      ${blockWith(DEPLOY, "secret generic hedgerow-clients")}
      ${blockWith(DEPLOY, "my-namespace --image", { [version]: olderVersion, ...lacking })}
      kubectl -n my-namespace rollout status deployment/hedgerow
      ${IN_POD} put before old ${TOKEN}`,
    );
    expect(await namespace.run(blockWith(PAGE, "--version"))).toStartWith(`${olderVersion}\n`);

    expect(await namespace.run(blockWith(PAGE, "get secret"))).toMatch(/^ok +store /m);
    await namespace.run(blockWith(PAGE, "set image"));
    const status = () => namespace.run(`${IN_POD} status ${TOKEN}`);
    await until("format 2", async () => /^log +format 2$/m.test(await status()), 60_000);
    const checked = await namespace.run(blockWith(PAGE, "/hedgerow status"));
    expect(
      checked.match(new RegExp(` participant +\\d+ +${RegExp.escape(version)}$`, "gm")),
    ).toHaveLength(3);
    expect(checked).toContain(`${version} everywhere`);
    await namespace.run(`${IN_POD} put after new --ttl 1h ${TOKEN}`);

    await namespace.run(blockWith(PAGE, "rollout undo"));
    expect(await namespace.run(`${IN_POD} --version`)).toBe(`${olderVersion}\n`);
    const values = await namespace.run(
      `${IN_POD} get before ${TOKEN}; ${IN_POD} get after ${TOKEN}`,
    );
    expect(values).toMatch(/\bold\n.*\bnew\n$/s);
  },
  TIMEOUT_MS,
);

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
    const printed = await runCommands(blockWith(PAGE, "schema apply", examples), folder, {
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
  "the table of operate/upgrade.md has the version and the commands of %s",
  async (commit, release) => {
    const page = await Bun.file(join(ROOT, PAGE)).text();
    const row = new RegExp(`\\| \`${commit}\` +\\| (\\S+) +\\| (no )?\`(\\w+)\``).exec(page);
    const [, listed, lacks, command] = row ?? [];
    const program = await release.extract(await temporaryFolder());
    expect(await Bun.$`${process.execPath} ${program} --version`.text()).toBe(`${listed}\n`);
    const help = await Bun.$`${process.execPath} ${program} --help`.text();
    expect(help.includes(`\n  ${command} `)).toBe(lacks === undefined);
  },
  TIMEOUT_MS,
);
