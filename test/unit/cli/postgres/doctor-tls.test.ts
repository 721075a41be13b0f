// Without --store, doctor connects with the URL that the node of its machine reports.
import { expect, test } from "bun:test";
import { copyFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { postgres } from "../../../../src/store/postgres/adapter.ts";
import { atEnd } from "../../../kit/at-end.ts";
import { testFolder } from "../../../kit/cli/process-kit.ts";
import { serve, startProcess } from "../../../kit/cli/serve-kit.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { PostgresServer } from "../../../kit/postgres/server.ts";
import { enableTls } from "../../../kit/postgres/services.ts";

type Variables = Record<string, string>;

function withVariables<T>(variables: Variables, run: () => T): T {
  Object.assign(process.env, variables);
  try {
    return run();
  } finally {
    for (const name of Object.keys(variables)) delete process.env[name];
  }
}

test.each<[string, Variables, Variables, Variables]>([
  ["sslmode=require", {}, { PGSSLMODE: "verify-full" }, { sslmode: "verify-full" }],
  ["sslmode=verify-full", {}, { PGSSLMODE: "disable" }, { sslmode: "verify-full" }],
  [
    "sslmode=require&sslrootcert=system",
    {},
    { PGSSLMODE: "verify-ca" },
    { sslmode: "require", sslrootcert: "system" },
  ],
  [
    "sslrootcert=/ca.pem",
    {},
    { PGSSLMODE: "disable" },
    { sslmode: "verify-full", sslrootcert: "/ca.pem" },
  ],
  [
    "",
    { PGSSLMODE: "verify-full", PGSSLROOTCERT: "/ca.pem" },
    {},
    { sslmode: "verify-full", sslrootcert: "/ca.pem" },
  ],
  [
    "sslmode=require&channel_binding=prefer",
    {},
    { PGCHANNELBINDING: "require" },
    { sslmode: "require", channel_binding: "require" },
  ],
  ["channel_binding=require", {}, {}, { sslmode: "verify-full", channel_binding: "require" }],
  ["", {}, { PGSSLMODE: "disable" }, { sslmode: "verify-full" }],
  ["sslmode=disable", {}, {}, { sslmode: "disable" }],
  ["", { PGSSLMODE: "prefer" }, { PGSSLMODE: "require" }, { sslmode: "require" }],
])("the node's %j with %j, and doctor's %j, give %j", (query, ofNode, ofDoctor, expected) => {
  const reported = withVariables(ofNode, () => postgres.reported?.(`postgres://db/shop?${query}`));
  const used = withVariables(ofDoctor, () => postgres.fromReport?.(`${reported}`));
  expect(Object.fromEntries(new URL(`${used}`).searchParams)).toEqual(expected);
});

describeWithPostgres("doctor without --store", () => {
  async function startNode(query: string) {
    const server = await PostgresServer.start();
    atEnd(() => server[Symbol.asyncDispose]());
    const [folder, elsewhere] = [await testFolder(), await testFolder()];
    const root = await enableTls(server, "localhost");
    copyFileSync(root, join(folder, "root.pem"));
    const { url } = await serve(folder, [
      "--store",
      `postgres://postgres@localhost:${server.port}/postgres?${query}`,
    ]);
    const storeLine = async (variables: Variables) => {
      const argv = ["doctor", "--http-addr", new URL(url).host];
      const doctor = startProcess(argv, elsewhere, { PGUSER: "postgres", ...variables });
      await doctor.ended();
      return /^\w+ +store .*/m.exec(doctor.stdout)?.[0];
    };
    return { folder, root, storeLine };
  }

  test("finds the node's relative sslrootcert from another directory, or else takes its own", async () => {
    const { folder, root, storeLine } = await startNode("sslmode=verify-full&sslrootcert=root.pem");
    expect(await storeLine({})).toMatch(/^ok/);
    rmSync(join(folder, "root.pem"));
    expect(await storeLine({ PGSSLROOTCERT: root })).toMatch(/^ok/);
  });

  test("with PGSSLMODE=verify-full refuses a server that the node's sslmode=require accepts", async () => {
    const { storeLine } = await startNode("sslmode=require");
    expect(await storeLine({ PGSSLMODE: "verify-full" })).toMatch(/^FAIL.*unknown authority/);
  });
});
