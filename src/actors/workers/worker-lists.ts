// A node's list of workers on the wire. A reader gets each group's handlers once, since they may be large.
import type { MessageInitShape } from "@bufbuild/protobuf";
import type { StateHandler } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { ListedWorkers, ListedWorkersSchema } from "../../gen/hedgerow/v1/workers_pb.ts";
import { type OwnGroup, type WorkerGroup, workerGroupOf } from "./worker-group.ts";

/** The groups of a list by their numbers. A group that has not changed stays the same object. */
export type NumberedGroups = ReadonlyMap<number, WorkerGroup>;

interface OwnEntry {
  readonly number: number;
  /** The revision since which the list has had this group. */
  readonly since: number;
  readonly group: WorkerGroup;
}

/** This node's list. */
export class OwnWorkerList {
  /** Grows with each change. */
  revision = 0;
  /** By the handlers, which stay the same array while a group has workers. */
  #entries = new Map<readonly StateHandler[], OwnEntry>();
  #lastNumber = 0;

  constructor(private readonly self: string) {}

  get groups(): WorkerGroup[] {
    return Array.from(this.#entries.values(), ({ group }) => group);
  }

  /** Returns whether the list has changed. */
  update(groups: readonly OwnGroup[]): boolean {
    const before = this.#entries;
    const isKnown = ({ handlers, ids }: OwnGroup) => isSame(before.get(handlers)?.group.ids, ids);
    if (groups.length === before.size && groups.every(isKnown)) return false;
    this.revision++;
    const entryOf = (own: OwnGroup): OwnEntry => {
      const entry = before.get(own.handlers);
      if (entry !== undefined) return { ...entry, group: withIds(entry.group, own.ids) };
      const group = workerGroupOf(this.self, own);
      return { number: ++this.#lastNumber, since: this.revision, group };
    };
    this.#entries = new Map(groups.map((own) => [own.handlers, entryOf(own)]));
    return true;
  }

  /** The list for a reader that has the handlers of this revision; of revision 0 it has none. */
  listedAfter(revision: number): MessageInitShape<typeof ListedWorkersSchema>[] {
    return Array.from(this.#entries, ([handlers, { number, since, group }]) => ({
      number,
      handlers: since > revision ? [...handlers] : [],
      ids: [...group.ids],
      passesActivities: true,
    }));
  }
}

/** Reads another node's list. `known` is the list from which the request has named its version, or a later one. */
export function readWorkerList(
  home: string,
  listed: readonly ListedWorkers[],
  known: NumberedGroups,
): NumberedGroups {
  const groups = new Map<number, WorkerGroup>();
  for (const [index, each] of listed.entries()) {
    // A node of 0.11.0 has no numbers, and sends all handlers each time.
    const group = each.number === 0 ? undefined : known.get(each.number);
    groups.set(
      each.number || -1 - index,
      group ? withIds(group, each.ids) : workerGroupOf(home, usablePartOf(each)),
    );
  }
  return groups;
}

/** A home of 0.11.0 may list activities as unknown fields, and would deliver their ends as empty messages. */
function usablePartOf({ handlers, ids, passesActivities }: ListedWorkers): OwnGroup {
  if (passesActivities) return { handlers, ids };
  return { handlers: handlers.map((each) => ({ ...each, activities: [] })), ids };
}

function withIds(group: WorkerGroup, ids: readonly number[]): WorkerGroup {
  return isSame(group.ids, ids) ? group : { ...group, ids };
}

function isSame(known: readonly number[] | undefined, ids: readonly number[]): boolean {
  return known?.length === ids.length && known.every((id, index) => id === ids[index]);
}
