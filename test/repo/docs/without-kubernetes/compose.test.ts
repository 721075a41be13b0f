import { expect, test } from "bun:test";
import { cp, readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { $ } from "bun";
import { temporaryFolder } from "../../../kit/at-end.ts";
import { describeUnless } from "../../../kit/root.ts";
import { until } from "../../../kit/wait.ts";
import { ROOT } from "../manual.ts";
import { blockWith, runCommands } from "../shell.ts";
import { ComposeProject, type ServiceSpec } from "./compose-project.ts";
import { MEMBER, missingFor, PAGE, parseVariables, TIMEOUT_MS } from "./host-programs.ts";

/** Copies the Compose file into a new clone. Returns the clone, and the file's folder. */
async function makeClone(): Promise<{ clone: string; folder: string }> {
  const clone = await temporaryFolder();
  const file = "deploy/compose/compose.yaml";
  await cp(join(ROOT, file), join(clone, file));
  return { clone, folder: join(clone, "deploy/compose") };
}

/** Reads only files, and calls no container engine. */
const composeConfig = (folder: string) => $`docker-compose config`.cwd(folder).quiet().nothrow();

describeUnless(missingFor("docker-compose"), "deploy/compose", () => {
  test("without .env, Compose names the missing secret", async () => {
    const { exitCode, stderr } = await composeConfig((await makeClone()).folder);
    expect(exitCode).toBe(1);
    expect(stderr.toString()).toContain("write it into .env");
  });

  test(
    "after the page's commands two nodes serve the service, also during their restarts, and the data outlast a stop of all",
    async () => {
      const { clone, folder } = await makeClone();
      await runCommands(blockWith(PAGE, "cat > .env"), clone);
      expect((await stat(join(folder, ".env"))).mode & 0o777).toBe(0o600);
      const config = await composeConfig(folder);
      expect([config.exitCode, config.stderr.toString()]).toEqual([0, ""]);
      const { services } = Bun.YAML.parse(config.text()) as {
        services: Record<string, ServiceSpec>;
      };
      const contexts = Object.values(services).flatMap(({ build }) => build?.context ?? []);
      expect(new Set(contexts)).toEqual(new Set([clone]));

      const commands = blockWith(PAGE, "docker compose up");
      const [, node = "", status = ""] = /compose exec (\S+) (.+)/.exec(commands) ?? [];
      const [, url = ""] = /curl (.+)/.exec(commands) ?? [];
      const project = await ComposeProject.create(services);
      await project.up();
      const members = async () => (await project.exec(node, status.split(" ")))?.match(MEMBER);
      await until("two members", async () => (await members())?.length === 2);
      expect(await project.curl(url)).toBe("visit 1\n");
      const doctor = await until("no check fails", () =>
        project.exec(node, ["/hedgerow", "doctor"]),
      );
      expect(doctor).toContain("2 nodes answer");
      const schedules = () => project.exec(node, ["/hedgerow", "schedules"]);
      await until("the schedule", async () => (await schedules())?.includes("report"));
      const runReport = ["/hedgerow", "schedules", "run", "report", "--wait"];
      await until("the job ends well", () => project.exec(node, runReport));

      const { SERVICE_TOKEN = "" } = parseVariables(await readFile(join(folder, ".env"), "utf8"));
      const metrics = "http://127.0.0.1:9090/metrics";
      expect(await project.curl("-H", "accept: text/html", "http://127.0.0.1:9090/")).toContain(
        "<html",
      );
      expect(await project.curl("-i", metrics)).toStartWith("HTTP/1.1 401");
      expect(await project.curl("--oauth2-bearer", SERVICE_TOKEN, metrics)).toContain("_is_leader");

      let logs = await project.stop("node-1");
      expect(await project.curl(url)).toBe("visit 2\n");
      await project.up();
      logs += await project.stop("node-2");
      expect(await project.curl(url)).toBe("visit 3\n");
      await project.up();
      logs += await project.down();
      expect(logs).toContain("1 visits until");
      expect(logs).not.toMatch(/Traceback|ERROR/);

      await project.up();
      expect(await project.curl(url)).toBe("visit 4\n");
      await project.stop("postgres");
      await until(
        "a node without its database is unhealthy",
        async () => !(await project.isHealthy(node)),
      );
    },
    TIMEOUT_MS,
  );
});
