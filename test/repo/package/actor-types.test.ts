// Runs the type checker on a user's program, with the built declarations of both packages.
import { expect, test } from "bun:test";
import { mkdir, symlink } from "node:fs/promises";
import { join } from "node:path";
import { temporaryFolder } from "../../kit/at-end.ts";

const ROOT = join(import.meta.dir, "../../..");

/** Exactly the lines with a comment must have an error, with the comment's text. */
const PROGRAM = `
import { Hedgerow } from "hedgerow";
import { actor, attach, connect, Integer, keyState, method } from "hedgerow-client";
import { offlineActor } from "hedgerow-client/testing";
import { z } from "zod";
interface Bid { by: string; note?: string; tags: Record<string, number>; pair: [string, number] }
interface Tree { children: readonly Tree[]; next?: Tree | null }
type Json = string | number | boolean | null | Json[] | { [name: string]: Json };
type Phase = { kind: "new" } | { kind: "open"; until: string };
const Auction = actor({
  prefix: "auctions/",
  initial: { price: 0, open: false, bids: [] as Bid[], tree: null as Tree | null, json: null as Json, phase: { kind: "new" } as Phase },
  methods: {
    bid: method([String, Integer], (auction, _step, _by, amount) => { auction.open = true; return (auction.price = amount); }),
    best: method(async (auction) => auction.bids.at(0)),
    find: method([z.object({ name: z.string() }), z.string().optional()], (auction, _step, { name }, other) => (name === other ? auction.tree : null)),
    ends: method([Integer], z.iso.datetime().transform((text) => new Date(text)), async (auction, _step, ms) => new Date(auction.price + ms).toISOString()),
    at: method([z.json(), z.iso.datetime().transform((text) => new Date(text))], (_auction, step, _json, time) => step.setAlarmAt(time)),
  },
  onAlarm(auction) { auction.phase = { kind: "new" }; },
});
await attach("", { actors: [Auction] });
const node = await Hedgerow.start({ actors: [Auction] });
const auction = connect("").actor(Auction, "7");
const prices: number[] = [await auction.bid("ann", 1), await node.actor(Auction, "7").with({}).bid("ann", 1), await offlineActor(Auction).call.bid("ann", 1)];
const best: Bid | null = await auction.best();
const ends: Date = await auction.ends(1);
await Promise.all([auction.find({ name: "" }), auction.find({ name: "" }, ""), auction.at([1], "")]);
for await (const { price } of auction.watch()) prices.push(price, (await auction.state()).price);
for await (const { id, state } of node.listActors(Auction)) prices.push(id.length, state.price, (await auction.findState())?.price ?? 0);

await auction.bid("ann", "lots"); // 'string' is not assignable to parameter of type 'number'
await auction.bid("ann"); // Expected 2 arguments
await auction.best(1); // Expected 0 arguments
await auction.at(1, new Date()); // 'Date' is not assignable
const text: string = await auction.bid("ann", 1); // 'number' is not assignable to type 'string'
await auction.retract(); // 'retract' does not exist
(await auction.state()).prize; // 'prize' does not exist
(await auction.findState()).price; // possibly 'undefined'
for await (const { state } of connect("").listActors(Auction)) state.prize; // 'prize' does not exist
offlineActor(Auction, { state: { price: "1" } }); // 'string' is not assignable
const [prefix, initial, methods] = ["a/", { count: 0 }, { read: method(() => {}) }];
actor({ prefix, methods, initial: { at: null as Date | null } }); // a Date is not JSON
actor({ prefix, methods, initial: { list: [] as { byId: Map<string, number> }[] } }); // a Map or Set is not JSON
actor({ prefix, methods, initial: { ids: {} as Record<string, Set<string>> } }); // a Map or Set is not JSON
actor({ prefix, methods, initial: { id: 1n } }); // a bigint or symbol is not JSON
actor({ prefix, methods, initial: { run() {} } }); // a function or a class with methods is not JSON
actor({ prefix, methods, initial: { board: new (class { #size = 1 })() } }); // an instance of a class is not JSON
actor({ prefix, initial, methods: { read: method(async (_, step) => ({ at: step.time })) } }); // the result is not JSON
actor({ prefix, initial, methods: { set: method([z.date()], () => {}) } }); // a parameter's input is not JSON
actor({ prefix, initial, methods: { read: method((counter) => counter.cuont) } }); // 'cuont' does not exist
actor({ prefix, initial, methods: { read: method([], String, (counter) => counter.count) } }); // 'number' is not assignable
actor({ prefix, initial, methods: { watch: method(() => {}) } }); // the name watch is reserved
actor({ prefix, initial, methods: { read() {} } }); // 'parameters' is missing

const Plan = actor({
  prefix, initial,
  methods: { start: method([Integer], (_plan, step, ms) => step.setAlarm(ms, "charge")) },
  alarms: { charge: { attempts: 3, run: (plan, step) => step.setAlarm(plan.count, "renew") }, renew(plan, step) { plan.count++; step.cancelAlarm("charge"); } },
});
await attach("", { actors: [Plan], keyStates: { "b/": keyState({ initial, onMessage: (_, _data, step) => step.setAlarm(1, "a"), alarms: { a: (state) => state.count++ } }) } });
await connect("").actor(Plan, "7").with({ id: "event-1", idTtl: "7d" }).start(1);
actor({ prefix, initial, methods: { start: method((_, step) => step.setAlarm(1, "chrage")) }, alarms: { charge: (plan) => plan.count } }); // '"chrage"' is not assignable
actor({ prefix, initial, methods: { start: method([Integer], (_, step, ms) => step.setAlarm(ms, "chrage")) }, alarms: { charge() {} } }); // '"chrage"' is not assignable
actor({ prefix, initial, methods, alarms: { charge: { run: (_, step) => step.alarmTimeOf("renew") } } }); // '"renew"' is not assignable
actor({ prefix, initial, methods, alarms: { charge: (plan) => plan.cuont } }); // 'cuont' does not exist
keyState({ initial, onMessage: (_, _data, step) => step.cancelAlarm("b"), alarms: { a: (state) => state.count } }); // '"b"' is not assignable
`;

test("tsc accepts an actor with JSON types, and names each wrong call and each type that is not JSON", async () => {
  const folder = await temporaryFolder();
  await mkdir(join(folder, "node_modules"));
  const packages = { hedgerow: ".", "hedgerow-client": "clients/node", zod: "node_modules/zod" };
  for (const [name, path] of Object.entries(packages))
    await symlink(join(ROOT, path), join(folder, "node_modules", name));
  await Bun.write(join(folder, "program.mts"), PROGRAM);
  const flags =
    "--strict --noEmit --skipLibCheck --noErrorTruncation --target es2022 --module nodenext --pretty false";
  const tsc = join(ROOT, "node_modules/.bin/tsc");
  const said = await Bun.$`${tsc} ${flags.split(" ")} program.mts`.cwd(folder).nothrow().text();

  const errors = said
    .trim()
    .split(/\n(?! )/)
    .map((text) => [Number(/\((\d+),/.exec(text)?.[1]), text]);
  const expected = PROGRAM.split("\n").flatMap((line, index) => {
    const text = line.split("; // ")[1];
    return text === undefined ? [] : [[index + 1, expect.stringContaining(text)]];
  });
  expect(errors).toEqual(expected);
}, 300_000);
