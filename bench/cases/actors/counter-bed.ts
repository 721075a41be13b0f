import type { CounterRound } from "../../contenders/counter-round.ts";
import type { Sample } from "../../harness/harness.ts";

/** The servers, services and callers of one contender. */
export interface CounterBed extends AsyncDisposable {
  readonly callers: CounterCallers;
  /** The CPU time so far, in µs. */
  processorTimes(): Promise<ProcessorTimes>;
}

export interface CounterCallers {
  readonly pid: number;
  run(round: CounterRound): Promise<Sample>;
}

export type ProcessorTimes = Readonly<Record<"serversUs" | "servicesUs" | "postgresUs", number>>;

/** Returns the JSON of the response. Throws for any other status than 200. */
export async function postJson<T>(
  url: string,
  body: string,
  headers: Readonly<Record<string, string>> = {},
): Promise<T> {
  const sent = { "content-type": "application/json", ...headers };
  const response = await fetch(url, { method: "POST", headers: sent, body });
  if (response.ok) return (await response.json()) as T;
  throw new Error(`${url}: ${response.status} ${await response.text()}`);
}
