import { afterEach, beforeEach } from "bun:test";
import type { EntryLimits } from "../../src/limits.ts";
import { entryLimitsOf } from "../../src/keys/options.ts";
import { mayHaveGoReaders } from "../../src/store/format-setting.ts";
import type {
  Entry,
  Fence,
  LogStore,
  SemaphoreStore,
  Store,
  Takeover,
} from "../../src/store/ports.ts";
import { append } from "../kit/append.ts";

/** An empty database for one test. */
export interface World extends AsyncDisposable {
  /** Opens another connection to the database. `log` false: without a log table. */
  connect(options: { readonly log: boolean }): Promise<Store>;
  /** Lets time pass on the database's clock. Takes no real time if the test sets that clock. */
  passMs(ms: number): Promise<void>;
  /** Deletes a lock's row by SQL. */
  deleteLockRow(name: string): Promise<void>;
  /** Empties the database for another test, if opening a new one takes long. */
  readonly reset?: () => Promise<void>;
}

/** Address of the node that the tests stand for. */
export const WRITER = "10.0.0.1:8080";

/** A time after all timestamps. */
export const LATER = 4_000_000_000_000_000;

export type MakeWorld<W extends World = World> = () => Promise<W>;

export interface FullStore extends Store {
  readonly log: LogStore;
  readonly semaphores: SemaphoreStore;
}

/** Makes a world with two connections for each test of the current `describe` block or file. */
export function useWorld<W extends World>(makeWorld: MakeWorld<W>) {
  let world: W;
  let store: FullStore;
  let other: FullStore;
  beforeEach(async () => {
    world = await makeWorld();
    store = await connectFull(world);
    other = await connectFull(world);
  });
  afterEach(async () => {
    if (world.reset !== undefined) return world.reset();
    await store.close();
    await other.close();
    await world[Symbol.asyncDispose]();
  });
  return {
    world: () => world,
    store: () => store,
    other: () => other,
    /** Commits a version through the first connection. Returns its timestamp. */
    put: async (key: string, id: string, value = `value ${id}`) =>
      (await append(store.log, [entry(key, id, value)]))[0] as number,
    /** Reads a key's values through the second connection, newest first. */
    values: async (key: string, limit = -1) =>
      (await other.log.read(key, limit)).map(({ value }) => value),
    /** Takes the lock `name` through the first connection. */
    fence: (name = "leader") => takeFence(store, name),
    /** Takes over a lock through the second connection, after 50 ms without a renewal. */
    takeOver: async ({ name, token }: Fence): Promise<Fence> => {
      await other.lock.read(name);
      await world.passMs(60);
      return takeFence(other, name, { writer: "b:2", expectedToken: token, minAgeMs: 50 });
    },
  };
}

export async function connectFull(world: Pick<World, "connect">): Promise<FullStore> {
  const store = await world.connect({ log: true });
  if (store.log === null) throw new Error("the store has no log table");
  return store as FullStore;
}

/** Takes a lock, by default one without a row. */
export async function takeFence(
  store: Store,
  name: string,
  takeover: Partial<Takeover> = {},
): Promise<Fence> {
  const first = { writer: WRITER, expectedToken: null, leaseMs: 2_000, minAgeMs: 0 };
  const result = await store.lock.acquire({ ...first, name, ...takeover });
  if (result.kind !== "acquired") throw new Error(`refused: ${JSON.stringify(result.row)}`);
  return { name, token: result.token };
}

export function entry(key: string, id: string, value: string): Entry {
  return { key, id, value, leader: WRITER };
}

/** Calls `read` repeatedly during `writing`, and once after it. */
export async function readWhile(
  writing: Promise<unknown>,
  read: () => Promise<void>,
): Promise<void> {
  let isDone = false;
  const reading = async () => {
    for (let isLast = false; !isLast;) {
      isLast = isDone;
      await read();
      await new Promise(setImmediate); // lets the writers run if a read needs no I/O
    }
  };
  await Promise.all([
    writing.finally(() => {
      isDone = true;
    }),
    reading(),
  ]);
}

/** The limits that nodes on this store apply to keys and values. */
export function limitsOf(store: Store): EntryLimits {
  return entryLimitsOf({ mayHaveGoReaders: mayHaveGoReaders(store) });
}
