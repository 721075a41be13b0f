// Runs the table of values through real nodes. README.md describes it.
import { expect, test } from "bun:test";
import { LONG } from "../kit/long.ts";
import { LAST_RELEASE } from "../kit/released.ts";
import { type Trip, titleOf, tripsOf } from "./case.ts";
import { releaseProblem, tableProblem } from "./checks.ts";
import { preparePrograms } from "./programs.ts";
import { type Services, startServices } from "./service.ts";
import { TABLE } from "./table.ts";
import { Traveler } from "./trips.ts";

const TIMEOUT_MS = 900_000;
const TRIPS = tripsOf(TABLE);
const PROGRAMS = preparePrograms();

async function tableProblems(trips: readonly Trip[], services: Services, traveler: Traveler) {
  const problems: string[] = [];
  for (const trip of trips) {
    const observe = () => traveler.observe(trip, services[trip.from], services[trip.to]);
    const first = await observe();
    const warnsAgain =
      first.warnings.length > 0 && (await observe()).warnings.length > first.warnings.length;
    const problem = warnsAgain ? "a second warning" : tableProblem(trip, first);
    if (problem !== null) problems.push(`${titleOf(trip)}: ${problem}`);
  }
  return problems;
}

test(
  "each value arrives the same, warns or is refused as the table says, and a store that changes one is found",
  async () => {
    const services = await startServices(await PROGRAMS);
    expect(await tableProblems(TRIPS, services, new Traveler())).toEqual([]);

    const nested = TRIPS.filter(
      (trip) => trip.case.name === "nested records" && trip.way === "state",
    );
    const faulty = new Traveler((state) => state.replace("Oslo", "Rome"));
    expect(await tableProblems(nested, services, faulty)).toHaveLength(9);
  },
  TIMEOUT_MS,
);

test(
  "the last release's clients and today's call each other, and only a call that got a warning is refused now",
  async () => {
    const today = await startServices(await PROGRAMS);
    const released = await startServices(await preparePrograms(LAST_RELEASE));
    const trips = TRIPS.filter(({ case: { field, name }, way }) => {
      const isTelling = field !== undefined || /nested|pydantic/.test(name);
      return LONG ? way !== "replaced state" : isTelling && !way.endsWith("state");
    });
    const pairs = {
      "old to new": [released, today],
      "new to old": [today, released],
      "new to new": [today, today],
    } as const;
    const traveler = new Traveler();
    const problems: string[] = [];
    let newlyRefused = 0;
    for (const trip of trips) {
      const before = await traveler.observe(trip, released[trip.from], released[trip.to]);
      for (const [pair, [senders, receivers]] of Object.entries(pairs)) {
        const now = await traveler.observe(trip, senders[trip.from], receivers[trip.to]);
        const problem = releaseProblem(before, now);
        if (problem !== null) problems.push(`${titleOf(trip)}, ${pair}: ${problem}`);
        if (releaseProblem({ ...before, warnings: [] }, now) !== null) newlyRefused++;
      }
    }
    expect(problems).toEqual([]);
    expect(newlyRefused, "control: the problems without the release's warnings").toBeGreaterThan(0);
  },
  TIMEOUT_MS,
);
