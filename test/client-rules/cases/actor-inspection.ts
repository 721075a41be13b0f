// The calls that show an actor, and change its alarms, activities and queued calls.
import type { Case, Step } from "../case.ts";

const KEY = "subs/1";
const INSPECT: Step = { call: "inspectActor", key: KEY };
const TIME = "2030-01-01T00:00:00Z";
const STEP = { kind: "queued_call", name: "pay", stage: "handler", id: "a", age: "3s" };

const ACTOR = {
  state: { value: "{}" },
  owner: "10.0.0.1:8080",
  alarms: [
    { phase: "ALARM_PHASE_PENDING", time: TIME },
    { name: "late", phase: "ALARM_PHASE_LATE", time: TIME, retrying: true },
    {
      name: "again",
      phase: "ALARM_PHASE_PENDING",
      time: TIME,
      retrying: true,
      attempts: 2,
      error: "down",
    },
    { name: "stopped", phase: "ALARM_PHASE_FAILED", attempts: 3, error: "crash" },
    {
      name: "now",
      phase: "ALARM_PHASE_FAILED",
      time: TIME,
      attempts: 11,
      running: { kind: "alarm" },
    },
  ],
  activities: [
    {
      id: "x",
      name: "reply",
      phase: "running",
      startTime: TIME,
      time: TIME,
      attempts: 2,
      error: "down",
      isCanceled: true,
      worker: "pod/7",
    },
    { id: "y", name: "mail", phase: "failed", startTime: TIME },
  ],
  running: [{ ...STEP, worker: "pod/7", waitingCalls: 2, isAbandoned: true }],
  unreported: [{ address: "10.0.0.2:8080", cause: "silent" }],
};
const CALLS = [
  { id: "a", message: "1", phase: "retrying", queued: TIME, attempts: 1, error: "down" },
  { id: "b", message: "2", phase: "waiting", queued: TIME },
];

/** A field of ChangeAlarmRequest. As a literal key, the check for repeated tests would take it for Bun's option. */
const RETRY_FIELD = "retry";

const RETRIES = [
  {
    call: { call: "retryAlarm", key: KEY, name: "charge" },
    request: { request: "ChangeAlarm", with: { key: KEY, name: "charge", [RETRY_FIELD]: true } },
    retried: { changed: true },
  },
  {
    call: { call: "retryQueuedCall", key: KEY, id: "a" },
    request: { request: "RetryQueuedCalls", with: { key: KEY, id: "a" } },
    retried: { retried: 1 },
  },
  {
    call: { call: "retryActivity", key: KEY, id: "x" },
    request: {
      request: "ChangeActivity",
      with: { key: KEY, id: "x", action: "ACTIVITY_ACTION_RETRY" },
    },
    retried: { changed: true },
  },
  {
    call: { call: "cancelActivity", key: KEY, id: "x" },
    request: {
      request: "ChangeActivity",
      with: { key: KEY, id: "x", action: "ACTIVITY_ACTION_CANCEL" },
    },
    retried: { changed: true },
  },
] as const;

export const ACTOR_INSPECTION: readonly Case[] = [
  {
    name: "an inspection joins the actor's alarms, activities, queued calls and steps, and is retried like a read",
    steps: [
      INSPECT,
      { request: "GetActor", with: { key: KEY }, respond: "connection breaks" },
      { request: "GetActor", with: { key: KEY }, respond: { message: ACTOR } },
      {
        request: "ListQueuedCalls",
        with: { key: KEY, limit: 100 },
        respond: { message: { calls: CALLS, next: "more" } },
      },
      {
        returns: [
          "subs/1|{}|10.0.0.1:8080|true|10.0.0.2:8080",
          "|pending|2030|0|",
          "late|late|2030|0|",
          "again|retrying|2030|2|down",
          "stopped|failed||3|crash",
          "now|running|2030|11|",
          "x|reply|running|2030|2030|2|down|true|pod/7",
          "y|mail|failed|2030||0||false|",
          "a|1|running|2030|1|down",
          "b|2|waiting|2030|0|",
          "queued_call|pay|handler|pod/7|3|2|true",
        ].join("\n"),
      },
    ],
  },
  {
    name: "the inspection of an unknown actor is empty",
    steps: [
      INSPECT,
      { request: "GetActor", respond: { message: {} } },
      { request: "ListQueuedCalls", respond: { message: {} } },
      { returns: "subs/1|||false|" },
    ],
  },
  ...RETRIES.flatMap(({ call, request, retried }): Case[] => [
    {
      name: `${call.call} says whether it has changed anything`,
      steps: [
        call,
        { ...request, respond: { message: retried } },
        { returns: true },
        call,
        { ...request, respond: { message: {} } },
        { returns: false },
      ],
    },
    {
      name: `${call.call} is not sent again after a lost response, since its work may have run`,
      steps: [call, { ...request, respond: "connection breaks" }, { fails: "outcome_unknown" }],
    },
  ]),
];
