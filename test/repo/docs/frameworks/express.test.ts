import { expect } from "bun:test";
import {
  expectToOutlastOutages,
  OUTAGES_TITLE,
  SHORT_MAILER_LEASE,
  webService,
} from "./outages.ts";
import { type Project, projectTests } from "./project.ts";

const test = projectTests("docs/guide/frameworks.md", "express", "express");

/** A route that calls the cluster only after the test has written the key "continue". */
const SLOW_ROUTE = `
app.get("/slow", async (request, response) => {
  console.log("a slow request began");
  while ((await cluster.get("continue")).length === 0) await sleep(20);
  response.set("connection", "close").json("done");
});
`;

async function startServer(project: Project) {
  await project.addPageFiles();
  await project.append("server.mjs", SLOW_ROUTE);
  return project.start(project.commandWith("node"));
}

test("the process has the lock, and SIGTERM releases it", async (project) => {
  const server = await startServer(project);
  await project.expectService(server, 1);
  await project.expectCleanStop(server);
  expect(server.child.exitCode).toBe(0);
});

test("SIGTERM releases the lock before a slow request ends, and the request succeeds", async (project) => {
  const server = await startServer(project);
  await project.untilMailerHas(server, 0);
  const response = project.get(server, "/slow");
  await project.untilPrinted(server, "a slow request began");
  server.child.kill("SIGTERM");
  await project.until(server, async () => !(await project.isMailerLocked()));
  await project.node.put("continue", "");
  expect(await (await response).json()).toBe("done");
  expect([await server.ended(), server.stderr]).toEqual([0, ""]);
});

test(OUTAGES_TITLE, async (project) => {
  await project.addPageFiles(SHORT_MAILER_LEASE);
  await project.append(
    "server.mjs",
    'app.get("/pid", (_, response) => response.json(process.pid));',
  );
  const start = () => project.start(project.commandWith("node"));
  await expectToOutlastOutages(project, webService(project, start));
});
