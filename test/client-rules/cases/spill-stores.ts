// Opening and closing a spill store.
import type { Case } from "../case.ts";
import { DONE } from "./responses.ts";
import {
  append,
  appended,
  fetched,
  HANDLE,
  opened,
  records,
  storeWith,
  writing,
} from "./spill-node.ts";

const FIND = { request: "SpillFind", with: { store: HANDLE } } as const;
const FREE = { request: "SpillFree", with: { handle: HANDLE } } as const;

export const SPILL_STORES: readonly Case[] = [
  {
    name: "spill sends the name with the given limits, and is repeated after a lost response",
    client: { addresses: 2 },
    steps: [
      { call: "spill", name: "s", expiryMs: 60_000 },
      { request: "SpillOpen", to: "a", respond: "connection breaks" },
      {
        request: "SpillOpen",
        to: "b",
        with: { name: "s", limits: { exactly: { expiry: "60s" } } },
        respond: storeWith(),
      },
      { returns: HANDLE },
    ],
  },
  {
    name: "a handle never goes out as a name, which would create a store",
    steps: [
      { call: "spill", name: HANDLE },
      { fails: "invalid_argument", saying: "handle" },
      { call: "findSpill", name: HANDLE },
      { ...FIND, respond: { error: "not_found" } },
      { fails: "not_found", afterMs: 0 },
    ],
  },
  {
    name: "after findSpill with a name, each call has the handle",
    steps: [
      { call: "findSpill", name: "s" },
      { request: "SpillFind", with: { store: "s" }, respond: storeWith() },
      { returns: HANDLE },
      [{ call: "stats" }, { ...FIND, respond: storeWith({ records: "3" }) }, { returns: 3 }],
      [{ call: "records" }, fetched(0, null, records("", 0)), { returns: null }],
      [{ call: "closeStore" }, { ...FREE, respond: DONE }, { returns: null }],
    ],
  },
  {
    name: "after an unknown outcome, a refusal keeps its code",
    steps: [
      [...opened(), { call: "stats" }],
      { ...FIND, respond: "connection breaks" },
      { ...FIND, respond: { error: "not_found" } },
      { fails: "not_found", afterMs: 0 },
    ],
  },
  {
    name: "a response without a store is an error",
    steps: [
      { call: "spill", name: "s" },
      { request: "SpillOpen", respond: DONE },
      { fails: "internal", afterMs: 0 },
    ],
  },
  {
    name: "stats first flushes the open writer, and continues if that fails",
    steps: [
      [...writing(), append("a")],
      [{ call: "stats" }, appended(0, "a", { error: "no_space" })],
      [{ ...FIND, respond: storeWith() }, { returns: 0 }],
      [{ call: "flush" }, appended(0, "a", { error: "no_space" }), { fails: "no_space" }],
      [{ call: "stats" }, appended(0, "a")],
      [{ ...FIND, respond: storeWith({ records: "1" }) }, { returns: 1 }],
    ],
  },
  {
    name: "closing a store drops its writer's records, and later calls are not_found",
    steps: [
      [...writing(), append("a")],
      [{ call: "closeStore" }, { ...FREE, respond: DONE }, { returns: null }],
      [{ call: "append", script: "b" }, { fails: "not_found" }],
      [{ call: "stats" }, { fails: "not_found" }],
      [{ call: "records" }, { fails: "not_found" }],
      [{ call: "closeWriter", returns: null }, { passMs: 30_000 }],
    ],
  },
  {
    name: "closing a store again sends a request only after a failure",
    steps: [
      opened(),
      [
        { call: "closeStore" },
        { ...FREE, respond: { error: "forbidden" } },
        { fails: "forbidden" },
      ],
      [{ call: "closeStore" }, { ...FREE, respond: DONE }, { returns: null }],
      { call: "closeStore", returns: null },
    ],
  },
];
