// What each program of the page must outlast: a start without its node, and outages of the node's database.
import { expect } from "bun:test";
import { HedgerowError, silentLogger } from "../../../../src/index.ts";
import type { Process } from "../../../kit/cli/process-kit.ts";
import { PostgresServer } from "../../../kit/postgres/server.ts";
import { start } from "../../../kit/started.ts";
import { outputOf, type Project } from "./project.ts";

export const OUTAGES_TITLE =
  "it starts and serves without its node or the database, and takes up its work afterwards";

/** A program that ends in an outage cannot release its lock. */
export const SHORT_MAILER_LEASE = { leaseSeconds: 10 };

const OUTAGE_MS = 60_000;
const PAUSE_MS = 200;

export interface Service {
  /** Starts the program, and waits until it serves. */
  start(): Promise<Process>;
  /** Uses the program once for work that needs no cluster. Returns the id of the process that did it. */
  use(program: Process): Promise<number>;
  /** The number of workers, if the program replaces them after some uses. */
  readonly recycledWorkers?: number;
}

/** A server whose route /pid responds with its process id. */
export function webService(
  project: Project,
  startServer: () => Process | Promise<Process>,
): Service {
  return {
    async start() {
      const server = await startServer();
      await project.get(server, "/pid");
      return server;
    },
    async use(server) {
      const response = await fetch(`http://127.0.0.1:${project.port}/pid`, { keepalive: false });
      expect(response.status, outputOf(server)).toBe(200);
      return Number(await response.text());
    },
  };
}

/** Expects that the program sends mail again, and runs its job. */
async function expectWork(project: Project, program: Process): Promise<void> {
  await project.until(program, () =>
    project.node.put("greeting", "hello").catch((error: unknown) => {
      if (error instanceof HedgerowError) return null;
      throw error;
    }),
  );
  const countMails = () => outputOf(program).split("sending mail").length;
  const before = countMails();
  await project.until(program, () => countMails() > before);
  await project.runReport(program);
}

async function expectServiceForOutage(service: Service, program: Process): Promise<void> {
  const workers = new Set<number>();
  for (
    const end = performance.now() + OUTAGE_MS;
    performance.now() < end;
    await Bun.sleep(PAUSE_MS)
  )
    workers.add(await service.use(program));
  expect(workers.size).toBeGreaterThan(service.recycledWorkers ?? 0);
}

export async function expectToOutlastOutages(project: Project, service: Service): Promise<void> {
  await using database = await PostgresServer.start();
  const http = new URL(`${project.node.httpUrl}`).host;
  await project.node.stop();

  const first = await service.start();
  await service.use(first);
  project.node = await start({
    store: database.url,
    address: "127.0.0.1:0",
    http,
    logger: silentLogger,
  });
  await expectWork(project, first);

  await database.stop();
  await expectServiceForOutage(service, first);
  await database.restart();
  await expectWork(project, first);

  await database.stop();
  await project.stop(first);
  const second = await service.start();
  await service.use(second);
  await database.restart();
  await expectWork(project, second);
  await project.stop(second);
  await project.node.stop();
}
