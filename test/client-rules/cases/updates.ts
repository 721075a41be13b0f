// "Updating a key" of src/client/DESIGN.md. The change of each update appends "+".
import type { Call, Case, NodeError, Step } from "../case.ts";
import { ABSENT, found, MAYBE_DONE, WRITTEN } from "./responses.ts";

const UPDATE: Call = { call: "update", key: "k" };
const CONFLICT: NodeError = { error: "conflict", key: "k", current: "v9" };

export const UPDATES: readonly Case[] = [
  {
    name: "an update writes on condition of the version that it has read",
    steps: [
      UPDATE,
      { request: "Get", with: { key: "k" }, respond: found("a", "v0") },
      { request: "Put", with: { key: "k", value: "a+", ifVersion: "v0" }, respond: WRITTEN },
      { returns: "a+" },
    ],
  },
  {
    name: "after a noAppend put, an update's condition is the version, since all such puts have one id",
    steps: [
      UPDATE,
      { request: "Get", respond: found("a", "v0", { id: "-" }) },
      { request: "Put", with: { ifVersion: "v0" }, respond: WRITTEN },
      { returns: "a+" },
    ],
  },
  {
    name: "an update creates a key on condition that it is absent",
    steps: [
      UPDATE,
      { request: "Get", respond: ABSENT },
      { request: "Put", with: { value: "+", ifVersion: "" }, respond: WRITTEN },
      { returns: "+" },
    ],
  },
  {
    name: "after a conflict, an update reads again and writes with a new id",
    steps: [
      UPDATE,
      { request: "Get", respond: found("a", "v0") },
      { request: "Put", with: { id: "$first" }, respond: CONFLICT },
      { request: "Get", respond: found("b", "v9") },
      { request: "Put", with: { id: "$second", value: "b+", ifVersion: "v9" }, respond: WRITTEN },
      { returns: "b+" },
    ],
  },
  {
    name: "pauses after conflicts double from 4 ms to 100 ms, less up to a half",
    steps: [
      { whenever: "Put", respond: CONFLICT },
      UPDATE,
      [0, 4, 8, 16, 32, 64, 100, 100].map((max): Step => ({
        request: "Get",
        afterMs: { min: max / 2, max },
        respond: found("a"),
      })),
    ],
  },
  {
    name: "if other writes always come first, an update fails with conflict before the last tenth of its time",
    steps: [
      { whenever: "Get", respond: found("a") },
      { whenever: "Put", respond: CONFLICT },
      { ...UPDATE, timeoutMs: 2_000 },
      { fails: "conflict", afterMs: { min: 1_700, max: 1_800 } },
    ],
  },
  {
    name: "after a lost response, an update repeats its write, and does not read again",
    steps: [
      UPDATE,
      { request: "Get", respond: found("a", "v0") },
      { request: "Put", with: { id: "$id" }, respond: "connection breaks" },
      { request: "Put", with: { id: "$id", value: "a+", ifVersion: "v0" }, respond: WRITTEN },
      { returns: "a+" },
    ],
  },
  {
    name: "if a lost write can never be made, since its version is gone, the update starts again",
    steps: [
      UPDATE,
      { request: "Get", respond: found("a", "v0") },
      { request: "Put", respond: "connection breaks" },
      { request: "Put", respond: CONFLICT },
      { request: "Get", respond: found("b", "v9") },
      { request: "Put", with: { value: "b+" }, respond: WRITTEN },
      { returns: "b+" },
    ],
  },
  {
    name: "if a lost write may still be made, once the key is absent again, the update ends with outcome_unknown",
    steps: [
      UPDATE,
      { request: "Get", respond: ABSENT },
      { request: "Put", respond: "connection breaks" },
      { request: "Put", respond: CONFLICT },
      { fails: "outcome_unknown", afterMs: 0 },
    ],
  },
  {
    name: "if a refusal follows a lost write, the update ends with outcome_unknown",
    steps: [
      UPDATE,
      { request: "Get", respond: found("a") },
      { request: "Put", respond: "connection breaks" },
      { request: "Put", respond: { error: "store_failed" } },
      { fails: "outcome_unknown", afterMs: 0 },
    ],
  },
  ...MAYBE_DONE.map((error): Case => ({
    name: `if its write ends with ${error}, an update does not start again`,
    steps: [
      UPDATE,
      { request: "Get", respond: found("a") },
      { request: "Put", respond: { error, retryDelayMs: 60_000 } },
      { fails: error, afterMs: 0 },
    ],
  })),
  {
    name: "a refusal other than a failed condition ends an update",
    steps: (["conflict", "fenced", "forbidden", "too_large"] as const).map((error) => [
      UPDATE,
      { request: "Get", respond: found("a") },
      { request: "Put", respond: { error } },
      { fails: error, afterMs: 0 },
    ]),
  },
  {
    name: "if its read is refused, an update writes nothing",
    steps: [UPDATE, { request: "Get", respond: { error: "forbidden" } }, { fails: "forbidden" }],
  },
  {
    name: "an update keeps the key's ttl, unless it has its own",
    steps: [
      { whenever: "Get", respond: found("a", "v0", { ttl: "60s" }) },
      UPDATE,
      {
        request: "Transact",
        with: { conditions: [{ key: "k", version: "v0" }], puts: [{ value: "a+", ttl: "60s" }] },
        respond: WRITTEN,
      },
      { returns: "a+" },
      { call: "update", key: "k", ttlMs: 5_000 },
      { request: "Transact", with: { puts: [{ ttl: "5s" }] }, respond: WRITTEN },
      { returns: "a+" },
    ],
  },
  {
    name: "an update without a lifetime refuses an ephemeral key",
    steps: [
      UPDATE,
      { request: "Get", respond: found("a", "v0", { ephemeral: true }) },
      { fails: "invalid_argument", saying: "ephemeral" },
    ],
  },
  {
    name: "updates of one key take turns in their order, and another key does not wait",
    steps: [
      { ...UPDATE, as: "first" },
      { request: "Get", as: "read", respond: "nothing" },
      { ...UPDATE, as: "second" },
      { ...UPDATE, as: "third" },
      { call: "update", key: "other" },
      { request: "Get", with: { key: "other" }, afterMs: 0, respond: "nothing" },
      { whenever: "Put", respond: WRITTEN },
      { respondTo: "read", respond: ABSENT },
      { returns: "+", of: "first" },
      { request: "Get", respond: found("+", "v1") },
      { returns: "++", of: "second" },
      { request: "Get", respond: found("++", "v1") },
      { returns: "+++", of: "third" },
    ],
  },
  {
    name: "a failed update passes its turn on",
    steps: [
      { ...UPDATE, as: "first" },
      { request: "Get", as: "read", respond: "nothing" },
      { ...UPDATE, as: "second" },
      { respondTo: "read", respond: { error: "forbidden" } },
      { fails: "forbidden", of: "first" },
      { request: "Get", afterMs: 0, respond: "nothing" },
    ],
  },
  {
    name: "a wait for the turn ends with overloaded before the last tenth of the timeout",
    steps: [
      { whenever: "Get", respond: "nothing" },
      { ...UPDATE, as: "first" },
      { ...UPDATE, timeoutMs: 1_000 },
      { fails: "overloaded", afterMs: 900 },
    ],
  },
  {
    name: "an update that is canceled in its wait for the turn never reads",
    steps: [
      { ...UPDATE, as: "first" },
      { request: "Get", as: "read", respond: "nothing" },
      { ...UPDATE, as: "second" },
      { cancel: "second" },
      { fails: "canceled" },
      { respondTo: "read", respond: ABSENT },
      { request: "Put", respond: WRITTEN },
      { returns: "+", of: "first" },
      { passMs: 20_000 },
    ],
  },
];
