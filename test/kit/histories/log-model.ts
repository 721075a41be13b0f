// Models of one key of the log. Imports nothing of src.
import { checkLinearizable, type Model, type Operation } from "./linearizable.ts";

interface PutCall {
  readonly kind: "put";
  readonly id: string;
  /** Whether the version is a tombstone. */
  readonly isDelete?: boolean;
  /** Whether the tombstone also hides all older versions. */
  readonly isPurge?: boolean;
  /** Expected newest version, "" for none or a tombstone; undefined: any. */
  readonly ifVersion?: string | undefined;
  /** Newest version that the rejection names; undefined: the put was acknowledged, refused, or is open. */
  readonly conflictsWith?: string | undefined;
  /** Whether the put ended with an error that says that nothing was written. */
  readonly isRefused?: boolean;
}

interface GetCall {
  readonly kind: "get";
  /** Newest first. */
  readonly ids: readonly string[];
  /** Maximum number of versions; Infinity for all. */
  readonly count: number;
  /** Whether the get returns nothing if the newest version is a tombstone. */
  readonly skipsDeleted?: boolean;
}

/** A put, a delete, a purge or a get of one key. Versions are named by their ids, and `noAppend` puts by their unique values. */
export type LogCall = PutCall | GetCall;

/** The promotion of a synchronous replica that was away until the primary stopped. Times are those of the calls. */
export interface LatePromotion {
  /** From this time on the primary may have commits that the replica lacks. */
  readonly replicaLostAt: number;
  /** The primary ended between these two times. */
  readonly primaryStoppingAt: number;
  readonly primaryStoppedAt: number;
}

export type ServerEvent =
  | { readonly kind: "replica-lost" | "promotion" }
  /** The primary shows a version that the replica lacks. */
  | { readonly kind: "unreplicated"; readonly put: PutCall };

/** The operations on one key. */
export type KeyHistory = readonly Operation<LogCall | ServerEvent>[];

/** The versions of a key that stay. */
interface Versions<State extends string | number> {
  readonly initial: State;
  /** Returns null if this version cannot be the next one. */
  write(state: State, id: string): State | null;
  /** Whether a put with this id is a repetition, which does nothing. */
  has(state: State, id: string): boolean;
  /** Newest first. */
  newest(state: State, count: number): readonly string[];
}

/**
 * `ids`: the key's versions after all calls, oldest first. The state is the number of versions written so far. Versions
 * are only appended, so each state is a beginning of `ids`, and other puts had no effect.
 */
function appendedVersions(ids: readonly string[]): Versions<number> {
  const places = new Map(ids.map((id, place) => [id, place]));
  return {
    initial: 0,
    write: (written, id) => (ids[written] === id ? written + 1 : null),
    has: (written, id) => (places.get(id) ?? Infinity) < written,
    newest: (written, count) => ids.slice(Math.max(0, written - count), written).reverse(),
  };
}

/** The one version that `noAppend` puts replace. The state is its value, "" for none. */
const REPLACED_VERSION: Versions<string> = {
  initial: "",
  write: (_, value) => value,
  has: () => false,
  newest: (value) => (value === "" ? [] : [value]),
};

/** Versions in any order, since purges hide the true one. The state has their ids, newest first, one on each line. */
function purgedVersions(purges: ReadonlySet<string>): Versions<string> {
  const idsOf = (state: string) => (state === "" ? [] : state.split("\n"));
  const has = (state: string, id: string) => idsOf(state).includes(id);
  return {
    initial: "",
    write(state, id) {
      if (has(state, id)) return null;
      // The order of hidden versions does not matter. Sorting them shortens the search.
      return [id, ...(purges.has(id) ? idsOf(state).sort() : idsOf(state))].join("\n");
    },
    has,
    newest: (state, count) => idsOf(state).slice(0, count),
  };
}

interface KeyState<State> {
  readonly durable: State;
  /** Versions that the next promotion loses, newest first; null while the replica is there. */
  readonly unreplicated: readonly string[] | null;
}

function keyModel<State extends string | number>(
  versions: Versions<State>,
  tombstones: ReadonlySet<string>,
  purges: ReadonlySet<string>,
): Model<KeyState<State>, LogCall | ServerEvent> {
  const read = ({ durable, unreplicated }: KeyState<State>, count: number) => {
    const ids = [...(unreplicated ?? []), ...versions.newest(durable, count)].slice(0, count);
    const purge = ids.findIndex((id) => purges.has(id));
    return purge === -1 ? ids : ids.slice(0, purge + 1);
  };
  const newest = (state: KeyState<State>) => read(state, 1)[0] ?? "";
  const isDeleted = (state: KeyState<State>) => tombstones.has(newest(state));
  const current = (state: KeyState<State>) => (isDeleted(state) ? "" : newest(state));
  const meets = (state: KeyState<State>, { ifVersion }: PutCall) =>
    ifVersion === undefined || ifVersion === newest(state) || ifVersion === current(state);

  function put(state: KeyState<State>, call: PutCall, open: boolean): KeyState<State> | null {
    if (call.isRefused === true) return state;
    if (call.conflictsWith !== undefined) {
      if (versions.has(state.durable, call.id)) return null; // a repetition succeeds whatever its condition
      return !meets(state, call) && call.conflictsWith === current(state) ? state : null;
    }
    if (!open && versions.has(state.durable, call.id)) return state;
    // The replica cannot have a commit without all earlier ones.
    if (!meets(state, call) || (state.unreplicated?.length ?? 0) > 0) return null;
    const durable = versions.write(state.durable, call.id);
    return durable === null ? null : { ...state, durable };
  }

  function putUnreplicated(state: KeyState<State>, call: PutCall): KeyState<State> | null {
    const { durable, unreplicated } = state;
    if (unreplicated === null || !meets(state, call)) return null;
    if (versions.has(durable, call.id) || unreplicated.includes(call.id)) return null;
    return { durable, unreplicated: [call.id, ...unreplicated] };
  }

  return {
    initial: { durable: versions.initial, unreplicated: null },
    key: ({ durable, unreplicated }) => `${durable} ${unreplicated}`,
    step(state, call, open) {
      switch (call.kind) {
        case "get": {
          const ids = call.skipsDeleted === true && isDeleted(state) ? [] : read(state, call.count);
          return ids.join("\n") === call.ids.join("\n") ? state : null;
        }
        case "put":
          return put(state, call, open);
        case "unreplicated":
          return putUnreplicated(state, call.put);
        case "replica-lost":
          return { ...state, unreplicated: [] };
        case "promotion":
          return { ...state, unreplicated: null };
      }
    },
  };
}

/**
 * Adds a late promotion to the calls of a key. While the replica is away, PostgreSQL may show versions that the
 * promotion then loses. Only a put that was not acknowledged before the primary stopped may have such a version.
 */
export function withLatePromotion(
  calls: readonly Operation<LogCall>[],
  { replicaLostAt, primaryStoppingAt, primaryStoppedAt }: LatePromotion,
): KeyHistory {
  const pendingAt = (time: number) => calls.filter(({ endedAt }) => (endedAt ?? Infinity) >= time);
  // Versions that no caller saw explain nothing, and would only prolong the search. A tombstone shows without its id.
  const shown = shownIds(pendingAt(replicaLostAt));
  const unreplicated = pendingAt(primaryStoppingAt).flatMap(({ call, startedAt }) =>
    call.kind === "put" && startedAt < primaryStoppedAt && (shown.has(call.id) || call.isDelete)
      ? [{ call: { kind: "unreplicated", put: call } as const, startedAt, endedAt: null }]
      : [],
  );
  return [
    ...calls,
    ...unreplicated,
    { call: { kind: "replica-lost" }, startedAt: replicaLostAt, endedAt: replicaLostAt },
    { call: { kind: "promotion" }, startedAt: primaryStoppingAt, endedAt: primaryStoppedAt },
  ];
}

/** Violations in the calls to each key. `final`: ids of each key's versions after all calls, oldest first. */
export function checkLogHistories(
  calls: ReadonlyMap<string, KeyHistory>,
  final: ReadonlyMap<string, readonly string[]>,
  maxSteps?: number,
): string[] {
  return [...calls].flatMap(([key, history]) =>
    checkKey(key, appendedVersions(final.get(key) ?? []), history, maxSteps),
  );
}

/**
 * Violations in the calls to keys that only `noAppend` puts write. Each put has a value of its own as its `id`, and each
 * get has the count 1. A last get, after all other calls, finds a put that was lost or came late.
 */
export function checkNoAppendHistories(
  calls: ReadonlyMap<string, KeyHistory>,
  maxSteps?: number,
): string[] {
  return [...calls].flatMap(([key, history]) =>
    checkKey(key, REPLACED_VERSION, withoutUnseenPuts(history), maxSteps),
  );
}

/** Removes open puts whose values no caller saw. They explain nothing, and each doubles the search. */
function withoutUnseenPuts(history: KeyHistory): KeyHistory {
  const shown = shownIds(history);
  return history.filter(
    ({ call, endedAt }) =>
      call.kind !== "put" || endedAt !== null || call.isDelete || shown.has(call.id),
  );
}

/** Ids of the versions in the responses. */
function shownIds(history: KeyHistory): Set<string> {
  return new Set(
    history.flatMap(({ call }) => {
      if (call.kind === "get") return call.ids;
      return call.kind === "put" ? (call.conflictsWith ?? []) : [];
    }),
  );
}

/**
 * Violations in the calls to keys with purges. A last get of all versions, after all other calls, finds a write that was
 * lost or came late. The search tries each order of concurrent writes, so a key should have at most ten.
 */
export function checkPurgedHistories(
  calls: ReadonlyMap<string, KeyHistory>,
  maxSteps?: number,
): string[] {
  return [...calls].flatMap(([key, history]) =>
    checkKey(key, purgedVersions(idsWith("isPurge", history)), history, maxSteps),
  );
}

function idsWith(flag: "isDelete" | "isPurge", history: KeyHistory): Set<string> {
  return new Set(history.flatMap(({ call }) => (call.kind === "put" && call[flag] ? call.id : [])));
}

function checkKey<State extends string | number>(
  key: string,
  versions: Versions<State>,
  history: KeyHistory,
  maxSteps?: number,
): string[] {
  const model = keyModel(versions, idsWith("isDelete", history), idsWith("isPurge", history));
  const verdict = checkLinearizable(model, history, maxSteps);
  if (verdict.kind === "linearizable") return [];
  if (verdict.kind === "undecided") {
    return [`${key}: not decided in ${verdict.steps} steps whether it is linearizable`];
  }
  const { stuck, order } = verdict;
  const after = order.length === 0 ? "first" : `after ${JSON.stringify(order.at(-1))}`;
  return [`${key} is not linearizable: ${JSON.stringify(stuck)} fits nowhere, ${after}`];
}
