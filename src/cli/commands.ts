import type { AnyCommandSpec } from "./command.ts";

export interface CommandEntry {
  readonly summary: string;
  /** Loads the command's file, so no command pays for another one's imports. */
  readonly load: () => Promise<{ readonly default: AnyCommandSpec }>;
}

/** A group of two-word commands. An entry that is also `CommandEntry` runs its own command without a second word. */
export interface Group {
  readonly summary: string;
  readonly commands: Readonly<Record<string, CommandEntry>>;
}

export const COMMANDS: Readonly<Record<string, CommandEntry | Group>> = {
  serve: { summary: "run one node in the foreground", load: () => import("./serve/serve.ts") },
  dev: { summary: "run a local cluster of real processes", load: () => import("./dev/dev.ts") },
  "test-node": {
    summary:
      "run a temporary node for a test: print its URL, and stop when stdin has a line or ends",
    load: () => import("./commands/test-node.ts"),
  },
  drill: {
    summary: "show how owners of keys behave while pods start, stop and crash",
    load: () => import("./drill/drill.ts"),
  },
  schema: {
    summary: "manage the tables in the database",
    commands: {
      print: {
        summary: "print the DDL that creates the tables",
        load: () => import("./commands/schema-print.ts"),
      },
      apply: {
        summary: "create what is missing in the database",
        load: () => import("./commands/schema-apply.ts"),
      },
      upgrade: {
        summary: "allow deletes, expiry and transactions in an existing log",
        load: () => import("./commands/schema-upgrade.ts"),
      },
      view: {
        summary: "print the SQL of a PostgreSQL view of the actors or keys with a prefix",
        load: () => import("./commands/schema-view.ts"),
      },
    },
  },
  ca: {
    summary: "manage the cluster's certificate authority",
    commands: {
      rotate: {
        summary: "create a new authority, which gradually replaces the current one",
        load: () => import("./commands/ca-rotate.ts"),
      },
    },
  },
  backup: {
    summary: "copy the SQLite file of a running cluster",
    load: () => import("./commands/backup.ts"),
  },
  put: { summary: "write a new version of a key", load: () => import("./keys/put.ts") },
  get: {
    summary: "print a key's value or history, or all values with a prefix",
    load: () => import("./keys/get.ts"),
  },
  delete: {
    summary: "delete a key, or all keys with a prefix; the history stays",
    load: () => import("./keys/delete.ts"),
  },
  purge: {
    summary: "delete a key, or all keys with a prefix, and erase the history",
    load: () => import("./keys/purge.ts"),
  },
  txn: {
    summary: "check, put and delete several keys, all or nothing; JSON on stdin",
    load: () => import("./keys/txn.ts"),
  },
  keys: { summary: "list keys, all or by prefix", load: () => import("./keys/keys.ts") },
  watch: {
    summary: "print the changes of a key, or of all keys with a prefix",
    load: () => import("./keys/watch.ts"),
  },
  export: {
    summary: "write the keys of one moment as JSON lines",
    load: () => import("./transfer/export.ts"),
  },
  import: {
    summary: "put the keys of an export of Hedgerow, etcd or Consul",
    load: () => import("./transfer/import.ts"),
  },
  send: {
    summary: "send a message to the leader, or to a key's owner or actor",
    load: () => import("./commands/send.ts"),
  },
  broadcast: {
    summary: "send a message to all members",
    load: () => import("./commands/broadcast.ts"),
  },
  publish: {
    summary: "send a message to the subscribers of a topic",
    load: () => import("./commands/publish.ts"),
  },
  subscribe: {
    summary: "print the messages of a topic",
    load: () => import("./commands/subscribe.ts"),
  },
  lock: {
    summary: "run a command while holding a lock",
    load: () => import("./commands/lock.ts"),
  },
  locks: {
    summary: "list the locks and permits with their holders and waiters",
    load: () => import("./locks/list.ts"),
    commands: {
      revoke: {
        summary:
          "take a lock or permit from its holder; the next holder waits until the lease expires",
        load: () => import("./locks/revoke.ts"),
      },
    },
  },
  semaphore: {
    summary: "run commands under a shared limit",
    commands: {
      acquire: {
        summary: "run a command while holding a permit",
        load: () => import("./commands/semaphore-acquire.ts"),
      },
    },
  },
  schedule: {
    summary: "run a command at the times of a cron expression, once in the cluster",
    load: () => import("./schedules/schedule.ts"),
  },
  schedules: {
    summary: "list the schedules with their next times and last outcomes",
    load: () => import("./schedules/list.ts"),
    commands: {
      runs: {
        summary: "print the last 100 runs of a schedule, newest first",
        load: () => import("./schedules/runs.ts"),
      },
      run: {
        summary: "run a schedule's job once, now",
        load: () => import("./schedules/run-now.ts"),
      },
      pause: {
        summary: "skip a schedule's times until it is resumed; a running attempt continues",
        load: () => import("./schedules/pause.ts"),
      },
      resume: {
        summary: "end a schedule's pause, without making up for a time",
        load: () => import("./schedules/resume.ts"),
      },
      delete: {
        summary: "delete a schedule that no process declares any more, with its history",
        load: () => import("./schedules/delete.ts"),
      },
    },
  },
  states: {
    summary: "list the prefixes whose keys are actors, and how long each keeps its history",
    load: () => import("./states/overview.ts"),
    commands: {
      list: { summary: "list the state prefixes", load: () => import("./states/list.ts") },
      add: {
        summary:
          "make each key under a prefix an actor, or set how long the prefix keeps its history",
        load: () => import("./states/add.ts"),
      },
      remove: {
        summary: "make the actors under a state prefix ordinary keys again",
        load: () => import("./states/remove.ts"),
      },
    },
  },
  actor: {
    summary: "show, repair or erase one actor",
    commands: {
      show: {
        summary: "print an actor's state, alarms and owner",
        load: () => import("./actor/show.ts"),
      },
      "retry-alarm": {
        summary: "run one failed or retrying alarm of an actor now",
        load: () => import("./actor/retry-alarm.ts"),
      },
      "set-alarm": {
        summary: "set one alarm of an actor, or give it another time",
        load: () => import("./actor/set-alarm.ts"),
      },
      "cancel-alarm": {
        summary: "remove one alarm of an actor, and keep its state",
        load: () => import("./actor/cancel-alarm.ts"),
      },
      erase: {
        summary: "erase an actor for good: its state, history, alarms and ids of calls",
        load: () => import("./actor/erase.ts"),
      },
    },
  },
  alarms: {
    summary:
      "count the actors' alarms of each state prefix, and list the retrying, late and failed ones",
    load: () => import("./alarms/list.ts"),
    commands: {
      list: {
        summary: 'the same as "hedgerow alarms"',
        load: () => import("./alarms/list.ts"),
      },
      retry: {
        summary: "run the failed and retrying alarms of all actors with a prefix now",
        load: () => import("./alarms/retry.ts"),
      },
    },
  },
  spill: {
    summary: "store records in the memory and on the disks of the cluster",
    commands: {
      write: {
        summary: "append stdin to a spill store, one record per line",
        load: () => import("./spill/write.ts"),
      },
      read: {
        summary: "print the records of a spill store, one per line",
        load: () => import("./spill/read.ts"),
      },
      stats: {
        summary: "print the size of spill stores, by tier",
        load: () => import("./spill/stats.ts"),
      },
      close: { summary: "free a spill store", load: () => import("./spill/close.ts") },
    },
  },
  shards: {
    summary: "manage the shards that keys are divided into",
    commands: {
      set: {
        summary: "change the number and placement of shards while no node runs",
        load: () => import("./commands/shards-set.ts"),
      },
    },
  },
  members: { summary: "list the members", load: () => import("./commands/members.ts") },
  owner: {
    summary: "print the address of a key's owner",
    load: () => import("./commands/owner.ts"),
  },
  leader: {
    summary: "print the leader's address",
    load: () => import("./commands/leader.ts"),
    commands: {
      "step-down": {
        summary: "move the leadership to another node",
        load: () => import("./commands/leader-step-down.ts"),
      },
    },
  },
  status: {
    summary: "print a node's view of the cluster",
    load: () => import("./commands/status.ts"),
  },
  doctor: {
    summary: "check store, clock, ports and peers, and print a fix for each failure",
    load: () => import("./doctor/doctor.ts"),
  },
  k8s: {
    summary: "generate Kubernetes manifests",
    commands: {
      manifest: {
        summary: "print a Deployment and its related resources",
        load: () => import("./k8s/manifest.ts"),
      },
    },
  },
};

/** The leading arguments that name a command or a group. */
export function commandWords([first = "", second = ""]: readonly string[]): string[] {
  const entry = own(COMMANDS, first);
  if (entry === undefined) return [];
  return "commands" in entry && own(entry.commands, second) !== undefined
    ? [first, second]
    : [first];
}

/** The command with these words; undefined if there is none, or for a group. */
export function findCommand([first = "", second = ""]: readonly string[]):
  CommandEntry | undefined {
  const entry = own(COMMANDS, first);
  if (entry === undefined) return undefined;
  if ("commands" in entry && second !== "") return own(entry.commands, second);
  return "load" in entry ? entry : undefined;
}

function own<T>(record: Readonly<Record<string, T>>, name: string): T | undefined {
  return Object.hasOwn(record, name) ? record[name] : undefined;
}
