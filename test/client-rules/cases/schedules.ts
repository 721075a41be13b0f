// "Schedules" of src/client/DESIGN.md. test/interop/many-schedules.test.ts has the rules for many schedules.
import type { Case, Response } from "../case.ts";

const name = "report";
const RUN = { time: "2025-01-01T00:00:00Z", attempt: 1 };
const GRANTED: Response = {
  message: { declared: true, run: RUN, lock: `schedule/${name}`, token: "7", lease: "8s" },
};

export const SCHEDULES: readonly Case[] = [
  {
    name: "the requests of a schedule have one acquisitionId until a job starts",
    client: { addresses: 2 },
    steps: [
      { whenever: "RenewRun", respond: { message: { lease: "8s" } } },
      { call: "schedule", name },
      [
        {
          request: "AcquireRun",
          with: { acquisitionId: "$first" },
          respond: { message: { declared: true } },
        },
        { returns: null, of: name },
      ],
      { request: "AcquireRun", with: { acquisitionId: "$first" }, respond: "connection breaks" },
      { request: "AcquireRun", with: { acquisitionId: "$first" }, respond: GRANTED },
      { request: "FinishRun", with: { token: "7", outcome: "ok" }, respond: { message: {} } },
      { request: "AcquireRun", with: { acquisitionId: "$second" }, respond: "nothing" },
    ],
  },
];
