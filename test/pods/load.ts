// Runs the service of services/SERVICE.md in pods, and reads its events.
import { type Namespace, poll } from "./cluster/namespace.ts";
import { bundle, copy, goProgram, imageOf, PYTHON, program } from "./images.ts";
import { startClient } from "./manual-steps.ts";

export const LANGUAGES = ["Go", "Node", "Python"] as const;
const CLIENT_PAUSE_MS = 100;
/** With eight attached services, shorter pauses are no light load for two cores. */
export const ATTACHED_PAUSES_MS = { client: 400, service: 1_000 };
/** The default lease of a lock, and a margin. */
const BEYOND_LEASE_MS = 12_000;
const SOURCES = "test/pods/services";
const START = ["sh", "/app/start.sh"];

/** By default an attached service, whose pods take turns in the languages. */
export const SERVICE_IMAGE = imageOf(
  "service",
  [
    program("sh"),
    copy(SOURCES, "/app"),
    PYTHON,
    goProgram("service", `${SOURCES}/service.go`),
    program("node"),
    bundle(`${SOURCES}/service.ts`, "/app/service.mjs"),
  ],
  [...START, "any", "attached", `${ATTACHED_PAUSES_MS.service}`],
);

export const LIBRARY_IMAGE = imageOf(
  "library",
  [program("bun", process.execPath), bundle(`${SOURCES}/library.ts`, "/library.js", "bun")],
  ["bun", "/library.js", "library", `${CLIENT_PAUSE_MS}`],
);

interface Events {
  /** The service holds its lock. */
  started: { language: string };
  /** `error` is empty after a success. */
  called: { kind: string; ms: number; error: string };
  /** A broadcast's reply is an error. */
  unreached: { member: string; error: string };
  handled: { kind: string };
  watched: { watch: "key" | "prefix"; key: string; value: string };
  stopping: object;
  /** The lock was not held until the end. */
  lost: object;
  closed: object;
}

/** One pod's service, as its log shows it. */
export interface Service {
  readonly pod: string;
  readonly language: string | undefined;
  readonly stderr: string;
  events<Name extends keyof Events>(name: Name): (Events[Name] & { at: number })[];
}

/** All services that have run in the namespace. */
export function servicesOf(namespace: Namespace): Service[] {
  return namespace.logs("service").map(({ pod, lines }) => {
    const { stdout = [], stderr = [] } = Object.groupBy(lines, ({ stream }) => stream);
    const byName = Map.groupBy(
      stdout.map(({ at, text }) => ({ at, ...JSON.parse(text) })),
      ({ event }) => event,
    );
    const events: Service["events"] = (name) => byName.get(name) ?? [];
    return {
      pod,
      language: events("started")[0]?.language,
      stderr: stderr.map(({ text }) => text).join("\n"),
      events,
    };
  });
}

/** Starts a client of the Service in each language. Waits until each holds its lock, and both its watches work. */
export async function startClients(namespace: Namespace, pauseMs = CLIENT_PAUSE_MS): Promise<void> {
  for (const language of LANGUAGES) {
    const command = [...START, language, "client", `${pauseMs}`];
    await startClient(namespace, `client-${language.toLowerCase()}`, SERVICE_IMAGE, command);
  }
  const isWorkingClient = ({ pod, events }: Service) =>
    pod.startsWith("client-") && new Set(events("watched").map(({ watch }) => watch)).size === 2;
  await poll(
    "the clients work",
    () => servicesOf(namespace).filter(isWorkingClient).length === LANGUAGES.length,
  );
}

/** Waits until a lock without renewals would have expired, and then stops the clients. */
export async function stopClients(namespace: Namespace): Promise<void> {
  await Bun.sleep(BEYOND_LEASE_MS);
  await namespace.kubectl("delete", "pods", "-l", "client");
}
