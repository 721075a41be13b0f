// The limit of `bench network`: `bun FILE JOB`. Each caller has its own connection, and each call is one prepared statement.
// bench/cases/client/client-drivers.ts has the protocol.
import { SQL } from "bun";
import type { Sample } from "../harness/harness.ts";
import { VALUE } from "../harness/keys.ts";
import { check } from "./client-work.ts";
import type { NetworkJob } from "./network-job.ts";

type Call = () => Promise<unknown>;

const job: NetworkJob = JSON.parse(process.argv[2] ?? "");

async function prepareCall(key: string): Promise<Call> {
  const sql = new SQL(job.url, { max: 1, tls: false });
  const put: Call = async () =>
    await sql`INSERT INTO bare VALUES (${key}, ${VALUE}) ON CONFLICT (key) DO UPDATE SET value = excluded.value`;
  const get: Call = async () =>
    check((await sql`SELECT value FROM bare WHERE key = ${key}`).length === 1, "a key is absent");
  await put();
  await get();
  return job.work === "get" ? get : put;
}

/** Runs one caller in a closed loop. Returns its calls a second. */
async function rateOf(call: Call, seconds: number): Promise<number> {
  const started = performance.now();
  let calls = 0;
  do {
    await call();
    calls++;
  } while (performance.now() < started + seconds * 1_000);
  return (calls * 1_000) / (performance.now() - started);
}

const calls = await Promise.all(
  Array.from({ length: job.callers }, (_, caller) => prepareCall(`${job.prefix}${caller}`)),
);
console.log("{}");
for await (const seconds of console) {
  if (seconds === "") break; // the end of stdin
  const rates = await Promise.all(calls.map((call) => rateOf(call, Number(seconds))));
  const perSecond = rates.reduce((sum, rate) => sum + rate);
  const sample: Sample = { perSecond, meanMs: (job.callers * 1_000) / perSecond };
  console.log(JSON.stringify(sample));
}
process.exit(0);
