// The watches of keys and prefixes in "Resuming a watch" of src/client/transport/feed/DESIGN.md.
import type { Case } from "../case.ts";
import { changes, entry, OUTAGE, prefixRequest, version, watching, watchingKey } from "./items.ts";

/** A version of the key "k" from a `noAppend` put in second `n`. */
const replaced = (n: number) => ({ ...entry("k", n, 1), id: "-", version: `-@${n}` });

export const WATCHES: readonly Case[] = [
  {
    name: "a resumed watch of a key names the noAppend version that it saw after an appended one",
    steps: [
      watchingKey(),
      { respondTo: "k", respond: { message: { entry: replaced(2) }, next: "connection breaks" } },
      { yields: "-" },
      {
        request: "WatchLog",
        with: { fromId: "v1", lastVersion: "-@2" },
        respond: { error: "expired" },
      },
      { fails: "expired" },
    ],
  },
  {
    name: "if a restore has left only an earlier noAppend version, a resumed watch of the key expires",
    steps: [
      watchingKey(),
      { whenever: "Get", respond: { message: { entries: [replaced(0)] } } },
      { respondTo: "k", respond: "connection breaks" },
      { request: "WatchLog", with: { fromId: "v1" }, respond: { error: "invalid_argument" } },
      { fails: "expired" },
    ],
  },
  {
    name: "after a broken connection, a key continues at the next address after its last version, and repeats none",
    client: { addresses: 2 },
    steps: [
      watchingKey(),
      [{ respondTo: "k", respond: version(2, 1, "connection breaks") }, { yields: "v2" }],
      { request: "WatchLog", to: "b", with: { fromId: "v2" }, as: "k", respond: version(2) },
      [{ respondTo: "k", respond: version(3) }, { yields: "v3" }],
    ],
  },
  {
    name: "a promoted replica has a version with an earlier timestamp: a resumed watch of the key yields it",
    client: { addresses: 2 },
    steps: [
      watchingKey(),
      [{ respondTo: "k", respond: version(3, 1, "connection breaks") }, { yields: "v3" }],
      { request: "WatchLog", to: "b", with: { fromId: "v3" }, as: "k", respond: version(2) },
      { yields: "v2" },
    ],
  },
  {
    name: "after a broken connection, a prefix continues at the next address after its last whole batch",
    client: { addresses: 2 },
    steps: [
      watching("k/"),
      { respondTo: "k/", respond: changes(2, 1, { partial: true }) },
      { respondTo: "k/", respond: "connection breaks" },
      [prefixRequest("k/", "c1", changes(3), { to: "b" }), { yields: "c3" }],
    ],
  },
  {
    name: "after 12 s of silence, a watch continues at the next address",
    client: { addresses: 2 },
    steps: [
      watching("k/"),
      { aborts: "k/", afterMs: { min: 12_000, max: 13_000 } },
      prefixRequest("k/", "c1", "nothing", { to: "b" }),
    ],
  },
  {
    name: "after two responses in a row with an outage, a prefix continues at the next address",
    client: { addresses: 2 },
    steps: [
      watching("k/"),
      [{ respondTo: "k/", respond: changes(1, 1, OUTAGE) }, { yields: "c1" }, { passMs: 7_000 }],
      [
        { respondTo: "k/", respond: changes(1, 1, OUTAGE) },
        { aborts: "k/", afterMs: 0 },
      ],
      prefixRequest("k/", "c1", "nothing", { to: "b" }),
    ],
  },
  {
    name: "once a node has responded, a watch outlasts any outage",
    steps: [
      watchingKey(),
      { whenever: "WatchLog", respond: "connection refused" },
      [{ respondTo: "k", respond: "connection breaks" }, { passMs: 25_000 }],
      [{ request: "WatchLog", with: { fromId: "v1" }, respond: version(2) }, { yields: "v2" }],
    ],
  },
  {
    name: "if no node ever responds, a watch fails",
    steps: [
      { whenever: "WatchPrefix", respond: "connection refused" },
      { call: "watchPrefix", key: "k/" },
      { fails: "unavailable", afterMs: { min: 8_000, max: 17_000 } },
    ],
  },
  {
    name: "after overloaded a watch goes on trying, even before its first response",
    steps: [
      { whenever: "WatchPrefix", respond: { error: "overloaded" } },
      [{ call: "watchPrefix", key: "k/" }, { passMs: 25_000 }],
      [prefixRequest("k/", null, changes(1)), { yields: "c1" }],
    ],
  },
  {
    name: "after unauthenticated a watch opens again, three times in a row",
    steps: [
      watching("k/"),
      { respondTo: "k/", respond: { error: "unauthenticated" } },
      [1, 2, 3].map(() => prefixRequest("k/", "c1", { error: "unauthenticated" })),
      { fails: "unauthenticated", afterMs: 0 },
    ],
  },
  {
    name: "expired ends a watch",
    steps: [
      watching("k/"),
      { respondTo: "k/", respond: { error: "expired" } },
      [{ fails: "expired", afterMs: 0 }, { passMs: 20_000 }],
    ],
  },
  {
    name: "when the client closes, a watch ends with stopped",
    steps: [
      watching("k/"),
      { call: "close", returns: null },
      [{ fails: "stopped", of: "k/" }, { aborts: "k/" }, { passMs: 20_000 }],
    ],
  },
];
