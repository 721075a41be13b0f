// Each test compiles an application. `bun test` runs the first one, and `bun run accept frameworks` all.
import { expect } from "bun:test";
import { dirname } from "node:path";
import type { Process } from "../../../kit/cli/process-kit.ts";
import { LONG } from "../../../kit/long.ts";
import { outputOf, type Project, projectTests } from "./project.ts";

const test = projectTests("docs/guide/frameworks.md", "Next.js", "next");

/** A route that responds only after the test has written the key "continue". */
const slowRoute = (url: string | null): string => `
import { connect } from "hedgerow/client";
export async function GET() {
  const cluster = connect("${url}");
  console.log("a slow request began");
  while ((await cluster.get("continue")).length === 0) await new Promise((done) => setTimeout(done, 20));
  return Response.json("done", { headers: { connection: "close" } });
}
`;

/** The application has no fonts to download, and does not ask for new versions of Next.js. */
async function createApp(project: Project, settings: object = {}): Promise<void> {
  const root = dirname(project.folder);
  const config = {
    turbopack: { root },
    outputFileTracingRoot: root,
    agentRules: false,
    experimental: { agentUpgrade: false },
    ...settings,
  };
  await project.addPageFiles();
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

async function expectOldCode(project: Project, server: Process): Promise<void> {
  const printed = server.stdout.length;
  await project.until(server, () => server.stdout.slice(printed).split("sending mail").length > 3);
  expect(server.stdout).not.toContain("sending letters");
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

if (LONG) {
  test("SIGTERM releases the lock of an idle standalone server", async (project) => {
    await createApp(project, { output: "standalone" });
    await slowDownTask(project);
    await build(project);
    const path = `.next/standalone/${project.folder.split("/").at(-1)}/server.js`;
    const server = project.start(`HOSTNAME=127.0.0.1 PORT=${project.port} node ${path}`);
    await project.expectService(server, 1);
    await project.expectCleanStop(server);
  });

  test("control: with an ordinary listener, the lock stays held after SIGTERM", async (project) => {
    await createApp(project);
    await slowDownTask(project);
    const listener = "process.on(signal, () => globalThis.background.close());";
    await project.edit("background.js", "closeBeforeExit(signal);", listener);
    await build(project);
    const server = serve(project, project.commandWith("next start"));
    await project.expectService(server, 1);
    await project.stop(server);
    expect(await project.isMailerLocked()).toBe(true);
  });

  test("control: if a route imports the tasks, the build runs them", async (project) => {
    await createApp(project);
    await project.append("app/page.js", '\nimport "../background.js";');
    // The page takes as long as one with data to load.
    await project.append("app/page.js", "\nawait new Promise((done) => setTimeout(done, 2000));");
    const builder = project.start(project.commandWith("next build"));
    await project.untilPrinted(builder, "sending mail");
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

  test("control: without the layout's import, next dev keeps the old code", async (project) => {
    await createApp(project);
    await project.edit("app/layout.js", /if .*background.*/, "");
    await expectOldCode(project, await editInDevelopment(project, "next dev"));
  });

  test("control: if the old client stays open, the old code keeps the lock", async (project) => {
    await createApp(project);
    await project.edit(
      "background.js",
      "background) globalThis.background.close();",
      "background);",
    );
    await expectOldCode(project, await editInDevelopment(project, "next dev"));
  });
}
