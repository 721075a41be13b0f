// Each test compiles an application.
import { expect } from "bun:test";
import { dirname } from "node:path";
import type { Process } from "../../../kit/cli/process-kit.ts";
import {
  expectToOutlastOutages,
  OUTAGES_TITLE,
  SHORT_MAILER_LEASE,
  webService,
} from "./outages.ts";
import { outputOf, type Project, projectTests } from "./project.ts";

const test = projectTests("docs/guide/frameworks.md", "next", "next");

/** A route that responds only after the test has written the key "continue". */
const slowRoute = (url: string | null): string => `
import { connect } from "hedgerow-client";
export async function GET() {
  const cluster = connect("${url}");
  console.log("a slow request began");
  while ((await cluster.get("continue")).length === 0) await new Promise((done) => setTimeout(done, 20));
  return Response.json("done", { headers: { connection: "close" } });
}
`;

/** The application has no fonts to download, and does not ask for new versions of Next.js. */
async function createApp(project: Project, settings: object = {}, lease = {}): Promise<void> {
  const root = dirname(project.folder);
  const config = {
    turbopack: { root },
    outputFileTracingRoot: root,
    agentRules: false,
    experimental: { agentUpgrade: false },
    ...settings,
  };
  await project.addPageFiles(lease);
  await project.append("next.config.mjs", `export default ${JSON.stringify(config)};`);
  await project.append("app/page.js", "export default function Page() { return <p>home</p>; }");
  await project.append("app/slow/route.js", slowRoute(project.node.httpUrl));
}

/** The task then needs time to end. Otherwise its release may win the race with the server's exit. */
const slowDownTask = (project: Project): Promise<void> =>
  project.edit(
    "background.js",
    "{ signal });",
    "{ signal }).finally(() => signal.aborted && sleep(3000));",
  );

const build = (project: Project): Promise<string> => project.run(project.commandWith("next build"));

const serve = (project: Project, command: string): Process =>
  project.start(`${command} --hostname 127.0.0.1 --port ${project.port}`);

/** Starts `next dev`, edits the task, and loads pages until the server has compiled the edit. */
async function editInDevelopment(project: Project, command: string): Promise<Process> {
  const server = serve(project, command);
  const page = async () => (await project.get(server, "/")).text();
  expect(await page()).toContain("home");
  await project.untilPrinted(server, "sending mail");
  await project.edit("background.js", "sending mail", "sending letters");
  await project.edit("app/page.js", "home", "edited");
  await project.until(server, async () => (await page()).includes("edited"));
  return server;
}

test("the build runs no task; SIGTERM releases the lock, and a slow request succeeds", async (project) => {
  await createApp(project);
  expect(await build(project)).not.toMatch(/sending mail|warning/i);
  expect([await project.isMailerLocked(), await project.node.schedules()]).toEqual([false, []]);

  const server = serve(project, project.commandWith("next start"));
  await project.expectService(server, 1);
  const response = project.get(server, "/slow");
  await project.untilPrinted(server, "a slow request began");
  server.child.kill("SIGTERM");
  await project.until(server, async () => !(await project.isMailerLocked()));
  await project.node.put("continue", "");
  expect(await (await response).json()).toBe("done");
  expect([await server.ended(), server.stderr]).toEqual([143, ""]);
});

test("SIGTERM releases the lock of an idle standalone server", async (project) => {
  await createApp(project, { output: "standalone" });
  await slowDownTask(project);
  await build(project);
  const path = `.next/standalone/${project.folder.split("/").at(-1)}/server.js`;
  const server = project.start(`HOSTNAME=127.0.0.1 PORT=${project.port} node ${path}`);
  await project.expectService(server, 1);
  await project.expectCleanStop(server);
});

test("after an edit under next dev, the new code has the lock, and SIGINT releases it", async (project) => {
  await createApp(project);
  await slowDownTask(project);
  const server = await editInDevelopment(project, project.commandWith("next dev"));
  await project.untilPrinted(server, "sending letters");
  await project.expectService(server, 1);
  process.kill(-server.child.pid, "SIGINT"); // as Ctrl-C does
  await server.ended();
  expect(await project.isMailerLocked(), outputOf(server)).toBe(false);
});

test(OUTAGES_TITLE, async (project) => {
  await createApp(project, {}, SHORT_MAILER_LEASE);
  await project.append("app/pid/route.js", "export const GET = () => Response.json(process.pid);");
  await build(project);
  const start = () => serve(project, project.commandWith("next start"));
  await expectToOutlastOutages(project, webService(project, start));
});
