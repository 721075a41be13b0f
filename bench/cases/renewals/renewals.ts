// Checks that a healthy holder of thousands of claims loses none when nodes change, and measures the cost of its renewals.
// `--rounds` is the number of events of each kind, and `--count` that of a client's claims of each kind.
import { findPostgres } from "../../../test/kit/postgres/server.ts";
import { LAST_RELEASE } from "../../../test/kit/released.ts";
import {
  NotHere,
  type ScriptedBenchmark,
  type ScriptOptions,
  type Verdict,
} from "../../harness/harness.ts";
import { repository } from "../../harness/processes.ts";
import { buildBinary, buildRelease } from "../client/client-drivers.ts";
import { sum } from "../growth/measure.ts";
import { type EventName, EVENTS } from "./events.ts";
import { type Builds, HeldLoad, type Period } from "./held-load.ts";
import { KINDS, type Language, LANGUAGES } from "./holder.ts";

const CLAIMS_OF_A_KIND = 667;
const IDLE_LOCKS = 10_000;
const WARM_UP_MS = 3_000;
const CALM_MS = 4_500;
/** Linux counts CPU time in steps of 10 ms, and an idle client needs only two of them in a second. */
const IDLE_MS = 15_000;
/** Maximum CPU time of idle locks, as a multiple of the last release's. */
const MAX_IDLE_RATIO = 1.1;
const TITLE_WIDTH = 40;
const COLUMN_WIDTH = 12;

const released = (): Promise<string> => buildRelease(LAST_RELEASE);
const current = (): Promise<string> => buildBinary(repository).then(() => repository);

const BUILDS = {
  today: async () => ({ nodes: await current(), clients: repository }),
  "last release": async () => ({ nodes: await released(), clients: await released() }),
  "released nodes": async () => ({ nodes: await released(), clients: repository }),
  "released clients": async () => ({ nodes: await current(), clients: await released() }),
} satisfies Record<string, () => Promise<Builds>>;
type BuildName = keyof typeof BUILDS;

const BUILD_NAMES = Object.keys(BUILDS) as BuildName[];
const EVENT_NAMES = Object.keys(EVENTS) as EventName[];

/** Prints each period when it ends, and keeps it for `--json`. */
class Report {
  readonly periods: (Period & { readonly title: string })[] = [];
  #header = "";

  constructor(readonly print: (text: string) => void) {}

  add(title: string, period: Period): Period {
    const row = (first: string, cells: readonly (string | number)[]): string =>
      first.padEnd(TITLE_WIDTH) + cells.map((cell) => `${cell}`.padStart(COLUMN_WIDTH)).join("");
    const { lost, seconds, perSecond, losses } = period;
    const header = row("", ["lost", "seconds", ...Object.keys(perSecond)]);
    if (header !== this.#header)
      this.print(`\nCPU milliseconds and requests are per second.\n${header}`);
    this.#header = header;
    this.print(row(title, [lost, seconds, ...Object.values(perSecond)].map(Math.round)));
    for (const line of losses) this.print(`  ${line}`);
    this.periods.push({ title, ...period });
    return period;
  }
}

/** Returns the number of lost claims. All events share one cluster. Before each, the clients take again what they have lost. */
async function runEvents(
  build: BuildName,
  events: readonly EventName[],
  { rounds, count = CLAIMS_OF_A_KIND }: ScriptOptions,
  report: Report,
): Promise<number> {
  await using stack = new AsyncDisposableStack();
  const job = { kinds: KINDS, count, readsSignals: true };
  const load = await HeldLoad.start(stack, await BUILDS[build](), LANGUAGES, job);
  await load.holdAll();
  await Bun.sleep(WARM_UP_MS);
  report.add(`calm, ${build}`, await load.measure(() => Bun.sleep(CALM_MS)));
  for (let round = 0; round < rounds; round++) {
    for (const event of events) {
      await load.holdAll();
      report.add(`${event}, ${build}`, await load.measure(() => EVENTS[event](load)));
    }
  }
  report.add(`calm, ${build}`, await load.measure(() => Bun.sleep(CALM_MS)));
  return await load.holdAll();
}

/** `lost` has the losses of each build that has run. */
function judgeLosses(
  lost: Partial<Record<BuildName, number>>,
  { rounds, count = CLAIMS_OF_A_KIND }: ScriptOptions,
): Verdict[] {
  return (["today", "released nodes", "released clients"] as const).flatMap((build) => {
    const figure = lost[build];
    const text = `${build}: ${rounds} rounds of events cost none of ${count} claims of each kind in each client`;
    return figure === undefined ? [] : [{ text, figure, met: figure === 0 }];
  });
}

async function runIdleLocks(
  language: Language,
  { rounds, count = IDLE_LOCKS }: ScriptOptions,
  report: Report,
): Promise<Verdict[]> {
  const measure = async (build: BuildName): Promise<Period[]> => {
    await using stack = new AsyncDisposableStack();
    const job = { kinds: ["locks"], count, readsSignals: false } as const;
    const load = await HeldLoad.start(stack, await BUILDS[build](), [language], job);
    await load.holdAll();
    await Bun.sleep(WARM_UP_MS);
    const periods: Period[] = [];
    while (periods.length < rounds)
      periods.push(report.add(`idle, ${build}`, await load.measure(() => Bun.sleep(IDLE_MS))));
    return periods;
  };
  const [before, today] = [await measure("last release"), await measure("today")];
  // A lost lock costs no renewals, so it would improve the ratio.
  const isWhole = sum(today.map(({ lost }) => lost)) === 0;
  return [language, "nodes", "database"].map((party) => {
    const figure = medianOf(today, party) / medianOf(before, party);
    const text = `${count} idle locks in ${language}: CPU time of ${party} at most ${MAX_IDLE_RATIO} times the last release's`;
    return { text, figure, met: isWhole && figure <= MAX_IDLE_RATIO };
  });
}

function medianOf(periods: readonly Period[], counter: string): number {
  const values = periods.map(({ perSecond }) => perSecond[counter] ?? Number.NaN);
  return values.toSorted((a, b) => a - b)[values.length >> 1] ?? Number.NaN;
}

export const benchmark: ScriptedBenchmark = {
  summary: "losses and CPU time of clients with thousands of claims, idle and while nodes change",
  titles: [
    ...BUILD_NAMES.flatMap((build) => EVENT_NAMES.map((event) => `${event}, ${build}`)),
    ...LANGUAGES.map((language) => `idle locks, ${language}`),
  ],
  takesCount: true,
  async run(titles, print, options) {
    if (findPostgres() === null)
      throw new NotHere("there is no PostgreSQL: apt-get install postgresql");
    const report = new Report(print);
    const lost: Partial<Record<BuildName, number>> = {};
    for (const build of BUILD_NAMES) {
      const events = EVENT_NAMES.filter((event) => titles.includes(`${event}, ${build}`));
      if (events.length > 0) lost[build] = await runEvents(build, events, options, report);
    }
    const targets = judgeLosses(lost, options);
    for (const language of LANGUAGES.filter((each) => titles.includes(`idle locks, ${each}`)))
      targets.push(...(await runIdleLocks(language, options, report)));
    return { cases: report.periods, targets };
  },
};
