import { expect, test } from "bun:test";
import { join } from "node:path";
import { LONG } from "../../kit/long.ts";
import { type Outcome, pack, packClient, Project, TIMEOUT_MS } from "./package-kit.ts";
import { releasedPrograms } from "./released-programs.ts";

const ROOT = join(import.meta.dir, "../../..");
const CLIENT = `
import { createClient, type Entry, HedgerowError } from "hedgerow/client";
import { startNode, type TestNode } from "hedgerow/testing";
const client = createClient({ addresses: "http://127.0.0.1:9090" });
export const entries: Entry[] = (await client.get({ key: "k", limit: 3n })).entries;
export const testNode: Promise<TestNode> = startNode({ attach: true });
export const codeOf = (error: HedgerowError): string => error.code;
`;
const COMMON_JS = `
import { type Cluster, connect } from "hedgerow/client";
import { startNode } from "hedgerow/testing";
export const ofTest: Promise<Cluster> = startNode().then((node) => node.client);
const cluster: Cluster = connect("http://127.0.0.1:9090");
export const token: Promise<string> = cluster.withLock("orders", (held) => held.token);
`;
/** Mixes the types of both packages, which each have a copy of the declarations. */
const MIXED = `
import type * as library from "hedgerow";
import * as full from "hedgerow/client";
import * as fullTesting from "hedgerow/testing";
import * as small from "hedgerow-client";
import * as smallTesting from "hedgerow-client/testing";
export const asSmall: [typeof small, typeof smallTesting] = [full, fullTesting];
export const asFull: [typeof full, typeof fullTesting] = [small, smallTesting];
declare const node: library.Hedgerow;
export const members: [small.ClusterMember, library.ClusterMember] = [node, await small.attach("")];
export const error: library.HedgerowError = new small.HedgerowError("taken", "");
export const codeOf = (thrown: unknown) => (thrown instanceof small.HedgerowError ? thrown.code : null);
`;
/** One value of `keyState` fits the library, `attach` and `offlineKey`. Each marked line must be an error. */
const STATES = `
import { Hedgerow, type KeyStep, keyState, Rejected, textOf } from "hedgerow";
import * as client from "hedgerow-client";
import { offlineKey } from "hedgerow/testing";
interface Game { player: "x" | "o"; winner: string | null }
function nextTurn(game: Game, step: KeyStep): void {
  game.player = game.player === "x" ? "o" : "x";
  step.setAlarm(20_000);
}
const games = keyState<Game>({
  initial: { player: "x", winner: null },
  onMessage(game, data, step) {
    if (textOf(data) !== game.player) throw new Rejected("not_your_turn");
    game.winner = game.player;
    nextTurn(game, step);
  },
  onAlarm: nextTurn,
});
const turns = keyState({ initial: { player: "x", winner: null }, onMessage: (game, _, step) => nextTurn(game, step), onAlarm: nextTurn });
const counters = client.keyState({
  initial: { count: 0, open: true },
  async onMessage(counter, _data, step) {
    counter.open = false;
    // @ts-expect-error
    counter.count = "1";
    await step.node.put("last", step.key);
    return String(++counter.count);
  },
});
const keyStates = { "games/": games, "turns/": turns, "counters/": counters };
await Hedgerow.start({ keyStates });
await client.attach("", { keyStates });
await client.attach("", {
  keyStates: {
    "inline/": client.keyState({
      initial: { count: 0 },
      async onMessage(counter, _data, step) {
        // @ts-expect-error
        counter.cuont++;
        return (await step.node.ownerOf(step.key))?.address;
      },
    }),
  },
});
export const player: "x" | "o" | undefined = offlineKey(games, { state: { player: "o" } }).state?.player;
// @ts-expect-error
offlineKey(games, { state: { player: "y" } });
// @ts-expect-error
keyState({ initial: {}, onMessage: (state) => state });
export const codeOf = (error: client.HedgerowError): string | undefined => error.rejection?.code;
`;
const WRONG = `
import { Hedgerow } from "hedgerow";
import { createClient } from "hedgerow/client";
export const node: number = await Hedgerow.start();
await createClient({ addresses: "" }).get({ kee: "k" });
`;

const NEWEST = join(ROOT, "node_modules/.bin/tsc");
const FORMER = { "5.4": "5.4.5", ...(LONG && { "5.8": "5.8.3", "6.0": "6.0.3" }) };
const compilerOf = (version: string) => `node_modules/typescript-${version}/bin/tsc`;
const BOTH = ["library.ts", "client.ts", "common.cts", "small.cts", "mixed.ts", "states.ts"];

test(
  "strict programs pass the type check of old and new compilers, and so do the programs of the last release",
  async () => {
    const project = await Project.create();
    const compilers = Object.entries(FORMER).map(
      ([version, exact]) => `typescript-${version}@npm:typescript@${exact}`,
    );
    const packages = [await pack(project.folder), await packClient(project.folder)];
    const add = [process.execPath, "add", "--prefer-offline", "--omit=optional"];
    await project.run(...add, ...packages, ...compilers);
    const example = await Bun.file(join(ROOT, "examples/library/tour.ts")).text();
    await project.write("library.ts", example);
    await project.write("client.ts", CLIENT);
    await project.write("common.cts", COMMON_JS);
    await project.write(
      "small.cts",
      COMMON_JS.replace("/client", "-client").replace("/testing", "-client/testing"),
    );
    await project.write("mixed.ts", MIXED);
    await project.write("states.ts", STATES);
    await project.write("wrong.ts", WRONG);

    let checks = 0;
    const check = async (
      compiler: string,
      files: readonly string[],
      more = {},
    ): Promise<Outcome> => {
      const user = { strict: true, target: "es2022", module: "nodenext", types: [], noEmit: true };
      // The compiler's own declarations are not part of the package, and take most of the time.
      const compilerOptions = { ...user, skipDefaultLibCheck: true, ...more };
      const path = `tsconfig.${++checks}.json`;
      await project.write(path, JSON.stringify({ compilerOptions, files }));
      return project.try([compiler, "--project", path]);
    };
    const fine = { code: 0, said: "" };
    expect(await check(NEWEST, BOTH)).toEqual(fine);
    // The client needs the declarations of @bufbuild/protobuf, which require 5.7.
    expect(await check(compilerOf("5.4"), ["library.ts"])).toEqual(fine);
    if (LONG) {
      const node10 = { module: "esnext", moduleResolution: "node", skipLibCheck: true };
      expect(await check(compilerOf("5.4"), BOTH, node10)).toEqual(fine);
      expect(await check(compilerOf("5.8"), BOTH)).toEqual(fine);
      expect(await check(compilerOf("6.0"), BOTH)).toEqual(fine);
    }

    const released = Object.entries(releasedPrograms());
    await Promise.all(released.map((file) => project.write(...file)));
    // These programs also use the globals of Bun.
    const onBun = {
      lib: ["esnext"],
      types: ["bun"],
      typeRoots: [join(ROOT, "node_modules/@types")],
      skipLibCheck: true,
    };
    expect(
      await check(
        NEWEST,
        released.map(([name]) => name),
        onBun,
      ),
    ).toEqual(fine);

    const { said } = await check(NEWEST, ["wrong.ts"]);
    expect(said).toContain("'Hedgerow' is not assignable to type 'number'");
    expect(said).toContain("'kee' does not exist");
  },
  TIMEOUT_MS,
);
