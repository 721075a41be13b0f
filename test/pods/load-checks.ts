// Judges the events of services that have ended. Each check returns a line for each violation.
import type { Namespace } from "./cluster/namespace.ts";
import { type Service, servicesOf } from "./load.ts";

const timeOf = (at: number): string => new Date(at).toISOString();

/** Prints the figures of the load, and returns its violations. Calls of the kinds in `mayFail` are only counted. */
export function checkLoad(namespace: Namespace, mayFail: readonly string[] = []): string[] {
  const services = servicesOf(namespace);
  if (services.length === 0) return ["no service has run"];
  printFigures(services);
  return [
    ...namespace.restartedContainers().map((container) => `${container} was restarted`),
    ...services.flatMap((service) =>
      [...badEnd(service), ...failedCalls(service, mayFail), ...missedVersions(service)].map(
        (violation) => `${service.pod} (${service.language}): ${violation}`,
      ),
    ),
  ];
}

function badEnd({ events, stderr }: Service): string[] {
  if (events("lost").length > 0) return ["lost its lock"];
  return events("closed").length === 0 ? [`did not close: ${stderr}`] : [];
}

function failedCalls({ events }: Service, mayFail: readonly string[]): string[] {
  const failed = events("called").filter(
    ({ kind, error }) => error !== "" && !mayFail.includes(kind),
  );
  return Array.from(
    Map.groupBy(failed, ({ kind, error }) => `${kind}: ${error}`),
    ([failure, calls]) =>
      `${calls.length} calls failed from ${timeOf(calls[0]?.at ?? 0)}: ${failure}`,
  );
}

/** Each watch must count up by one for each key, and reach the last put of the service's own key. */
function missedVersions({ pod, events }: Service): string[] {
  const violations: string[] = [];
  const lastPut = events("called").filter(({ kind }) => kind === "put").length;
  for (const watch of ["key", "prefix"]) {
    // A prefix watch begins with the current values.
    const latest = new Map<string | undefined, number>(watch === "key" ? [[pod, 0]] : []);
    for (const { key, value } of events("watched").filter((event) => event.watch === watch)) {
      const writer = key.split("/")[1];
      const previous = latest.get(writer);
      if (previous !== undefined && Number(value) !== previous + 1)
        violations.push(`the ${watch} watch got ${value} after ${previous} of ${key}`);
      latest.set(writer, Number(value));
    }
    if ((latest.get(pod) ?? 0) !== lastPut)
      violations.push(`the ${watch} watch ended at ${latest.get(pod)} of ${lastPut}`);
  }
  return violations;
}

/** A broadcast may report only a member whose pod has logged its stop. */
export function unreachedRunningMembers(namespace: Namespace): string[] {
  const stops = new Map<string | undefined, number>();
  for (const logs of Map.groupBy(namespace.logs(), ({ pod }) => pod).values()) {
    const lines = logs.flatMap((log) => log.lines);
    const start = lines.find(({ text }) => /\bstarted\b.*:8080/.test(text));
    const times = lines.filter(({ text }) => text.includes('"stopping"')).map(({ at }) => at);
    stops.set(start?.text.match(/[\d.]+:8080/)?.[0], Math.min(...times));
  }
  return servicesOf(namespace).flatMap(({ pod, events }) =>
    events("unreached")
      .filter(({ member, at }) => at < (stops.get(member) ?? Infinity))
      .map(
        ({ member, at, error }) =>
          `${pod}: a broadcast missed ${member} at ${timeOf(at)}: ${error}`,
      ),
  );
}

function printFigures(services: readonly Service[]): void {
  const rows = Array.from(
    Map.groupBy(services, ({ language }) => language),
    ([language, group]) => {
      const events: Service["events"] = (name) => group.flatMap((service) => service.events(name));
      const calls = events("called").sort((a, b) => a.ms - b.ms);
      const figures = {
        pods: group.length,
        calls: calls.length,
        failed: calls.filter(({ error }) => error !== "").length,
        "median ms": calls[calls.length >> 1]?.ms,
        "max ms": calls.at(-1)?.ms,
        "lost locks": events("lost").length,
        watched: events("watched").length,
        handled: events("handled").length,
        unreached: events("unreached").length,
      };
      return [language, figures];
    },
  );
  console.table(Object.fromEntries(rows));
}
