import { readdirSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Process } from "../../kit/cli/process-kit.ts";
import { startProcess } from "../../kit/cli/serve-kit.ts";
import { installPythonClient } from "../../kit/python.ts";
import type { PrepareDriver } from "../client-trial/drivers.ts";
import { buildGoProgram } from "../go-kit.ts";

const here = (file: string) => join(import.meta.dir, file);

export const NODE_DRIVER = here("driver.mjs");

export const JOB_DRIVERS: Readonly<Record<string, PrepareDriver>> = {
  Node: async () => ["node", NODE_DRIVER],
  "Python with threads": async () => [await installPythonClient(), here("driver.py"), "threads"],
  "Python with asyncio": async () => [await installPythonClient(), here("driver.py"), "asyncio"],
  Go: async () => [await buildGoProgram(here("driver.go"))],
};

export type ScheduleGroup = readonly [prefix: string, count: number, cron: string];

/** A process of DRIVER.md, which is killed when the test ends. */
export class JobDriver {
  readonly process: Process;

  constructor(
    command: readonly string[],
    url: string,
    jobSeconds: number,
    ...groups: ScheduleGroup[]
  ) {
    this.process = startProcess(
      [url, `${jobSeconds}`, ...groups.map(String)],
      tmpdir(),
      {},
      command,
    );
  }

  /** The schedules whose jobs have begun. Throws if the driver has ended. */
  get begun(): Set<string> {
    const { child, stdout, stderr } = this.process;
    if (child.exitCode !== null) throw new Error(`the driver has ended: ${stderr}`);
    return new Set(stdout.match(/(?<=^began )\S+(?= )/gm));
  }

  /** The lines of the jobs that were signaled, or began with a later attempt than the first. */
  get troubles(): string[] {
    return this.process.stdout.match(/^(signaled .*|began \S+ (?!1$)\d+)$/gm) ?? [];
  }

  get threads(): number {
    return readdirSync(`/proc/${this.process.child.pid}/task`).length;
  }

  get descriptors(): number {
    return readdirSync(`/proc/${this.process.child.pid}/fd`).length;
  }
}
