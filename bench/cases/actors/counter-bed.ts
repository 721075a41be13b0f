/** The servers and services of one contender. */
export interface CounterBed extends AsyncDisposable {
  /** Adds one to a counter, by JSON over HTTP/1.1. Returns the new count, once it is synced to the disk. */
  add(name: string, id: string | undefined): Promise<number>;
  /** Whether the leader owns this counter, which saves each commit a call to another node. */
  isAtLeader?(name: string): Promise<boolean>;
  /** The CPU time so far, in µs. */
  processorTimes(): Promise<ProcessorTimes>;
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
