// A try for a permit whose attempt has an unknown outcome: "Acquiring a lock or permit" of src/client/claims/DESIGN.md.
import type { Case, Response, Step } from "../case.ts";
import { DONE } from "./responses.ts";

const TRY: Step = { call: "tryPermit", name: "orders" };
const PERMIT = { name: "orders", owner: "$owner", hold: "$hold" };
const GRANTED: Response = { message: { owner: "$owner", lease: "80s" } };

const attempt = (respond: Response): Step => ({
  request: "AcquireSemaphore",
  with: PERMIT,
  respond,
});

export const PERMIT_TRIES: readonly Case[] = [
  ...(["connection breaks", "nothing"] as const).flatMap((first): Case[] => [
    {
      name: `after "${first}", a try asks for the same permit again, so it gets a lost grant`,
      steps: [TRY, attempt(first), attempt(GRANTED), { returns: "$owner" }],
    },
    {
      name: `after "${first}" and a refusal, a try releases the permit that it may have got`,
      steps: [
        [TRY, attempt(first), attempt({ error: "taken" })],
        { fails: "outcome_unknown", afterMs: 0 },
        { request: "ReleaseSemaphore", with: PERMIT, afterMs: 0, respond: DONE },
      ],
    },
  ]),
  {
    name: "a try without any response releases the permit that it may have got",
    steps: [
      { whenever: "CancelWait", respond: DONE },
      [TRY, attempt("nothing"), attempt("nothing")],
      { fails: "timeout" },
      { request: "ReleaseSemaphore", with: PERMIT, respond: DONE },
    ],
  },
  {
    name: "a try that has certainly got no permit releases nothing",
    steps: [
      [TRY, attempt("connection refused"), attempt({ error: "taken" })],
      [{ fails: "taken" }, { passMs: 5_000 }],
    ],
  },
];
