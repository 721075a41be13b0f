import type { AnyCommandSpec } from "./command.ts";
import {
  ACTIVITY_TERMS,
  ACTOR_TERMS,
  HOLDER_EXIT_CODES,
  NODE_TERMS,
  SHARD_TERMS,
  SPILL_TERMS,
} from "./help-texts.ts";

/** The help of a command or group, apart from its operands and flags. */
export interface CommandHelp {
  /** One line in the list of commands. */
  readonly summary: string;
  /** The opening of the command's own help, in whole sentences. Default: the summary. */
  readonly details?: string;
  /** Command lines without `hedgerow`. */
  readonly examples?: readonly string[];
  /** Heading in the list of commands. */
  readonly heading?: string;
}

export interface CommandEntry extends CommandHelp {
  /** Loads the command's file, so no command pays for another one's imports. */
  readonly load: () => Promise<{ readonly default: AnyCommandSpec }>;
}

/** A group of two-word commands. An entry that is also `CommandEntry` runs its own command without a second word. */
export interface Group extends CommandHelp {
  readonly commands: Readonly<Record<string, CommandEntry>>;
}

type Commands = Readonly<Record<string, CommandEntry | Group>>;

export const COMMANDS: Commands = {
  ...underHeading("Run nodes", {
    dev: {
      summary: "start a cluster on this machine, for development",
      details: `Starts a cluster on this machine for development, by default three nodes on a temporary database, with a dashboard at http://127.0.0.1:9090. Press h for the keys that kill, pause and restart nodes, and q to quit.\n\n${NODE_TERMS}`,
      examples: ["dev"],
      load: () => import("./dev/dev.ts"),
    },
    serve: {
      summary: "run one node, as in production",
      details: `Runs one node until it gets SIGTERM or Ctrl-C. Most deployments need only the flags under Listeners, and --store.\n\n${NODE_TERMS}`,
      examples: ["serve --store postgres://hedgerow@db.example/shop"],
      load: () => import("./serve/serve.ts"),
    },
    "test-node": {
      summary: "run a temporary node for a test",
      details:
        'Runs a temporary node for a test. Prints the node\'s URL when it is ready, and stops when stdin has a line or ends. It takes the flags of "hedgerow serve", whose help explains their words, but reads no environment variable for them.',
      load: () => import("./commands/test-node.ts"),
    },
    drill: {
      summary: "show what users notice while pods start, stop and crash",
      details:
        "Runs an example service on this machine, in which users edit and watch documents. Each document is a key with an owner: the one process that handles it. The drill starts, stops and kills these processes, as Kubernetes does with pods, and reports what the users have noticed.",
      load: () => import("./drill/drill.ts"),
    },
  }),
  ...underHeading("Look at a cluster", {
    status: {
      summary: "print the leader, the members and the services attached to them",
      details:
        "Prints the cluster as one node sees it: the leader, the members, and the processes of your service that are attached to them. An attached process leads and handles messages in the place of its node. It also lists the steps of actors that have run or waited for a second, and a warning with a fix for each problem, such as a hung handler, a full worker or a silent node.",
      load: () => import("./commands/status.ts"),
    },
    doctor: {
      summary: "check the database, the network and the nodes, and print fixes",
      details:
        'Checks the database, the clocks, the ports and all nodes. Each line begins with ok, warn or FAIL, and a failed check ends with its fix. Exits with 1 if a check has failed.\n\nIn a node\'s pod it needs no flags. Elsewhere, give the flags that the node has in "hedgerow serve", or name a running node with --server.',
      load: () => import("./doctor/doctor.ts"),
    },
    members: {
      summary: "list the nodes of the cluster",
      details: "Lists the members: the nodes of the cluster, as the called node knows them.",
      load: () => import("./commands/members.ts"),
    },
    leader: {
      summary: "print the leader's address, or move the leadership",
      details:
        "Prints the address of the leader: the one node that commits writes and grants the permits of semaphores.",
      load: () => import("./commands/leader.ts"),
      commands: {
        "step-down": {
          summary: "move the leadership to another node",
          details:
            "Moves the leadership to another node, for example when the leader is slow. The old leader keeps running, and keeps its locks and keys.",
          load: () => import("./commands/leader-step-down.ts"),
        },
      },
    },
    owner: {
      summary: "print the address of the node that gets a key's messages",
      details:
        "Prints the address of a key's owner: the one node that gets the key's messages. Keys have owners if the nodes run with --shards or have actors.",
      load: () => import("./commands/owner.ts"),
    },
  }),
  ...underHeading("Read and write keys", {
    put: {
      summary: "write a key's value",
      details:
        "Writes a value to a key. Each write adds a version with an id of its own, and the older versions stay as the key's history.",
      examples: ["put greeting hello", "put sessions/7 open --ttl 30m"],
      load: () => import("./keys/put.ts"),
    },
    get: {
      summary: "print a key's value or history, or all values with a prefix",
      details:
        "Prints a key's value. With --limit it prints the key's history: its versions, one for each write.",
      examples: ["get greeting", "get greeting --limit 5", "get sessions/ --prefix"],
      load: () => import("./keys/get.ts"),
    },
    keys: {
      summary: "list all keys, or the keys with a prefix",
      load: () => import("./keys/keys.ts"),
    },
    watch: {
      summary: "print the changes of a key, or of all keys with a prefix",
      details:
        "Prints each change of a key as it happens, until Ctrl-C. With --prefix it watches all keys that begin with KEY, and also prints a cursor: a position from which a later watch can continue.",
      load: () => import("./keys/watch.ts"),
    },
    delete: {
      summary: "delete a key or a prefix's keys, and keep their history",
      details:
        'Deletes a key. Its older versions stay, so you can restore its value. "hedgerow purge" erases them too.',
      load: () => import("./keys/delete.ts"),
    },
    purge: {
      summary: "delete a key or a prefix's keys, and erase their history",
      details: "Deletes a key and all its older versions. This cannot be undone.",
      load: () => import("./keys/purge.ts"),
    },
    txn: {
      summary: "change several keys in one transaction",
      details:
        'Runs a transaction, which it reads as JSON from stdin:\n  {"if":[{"key":"a","version":""}],"put":[{"key":"a","value":"1"}],"delete":["b"]}\n\nIf each key in "if" has the given version, it makes all puts and deletes. Otherwise it changes nothing. The version "" means that the key does not exist.',
      examples: ["txn < transaction.json"],
      load: () => import("./keys/txn.ts"),
    },
    export: {
      summary: "write a snapshot of the keys to a file",
      details:
        'Writes the keys with the values that they had at one moment, as JSON lines. "hedgerow import" reads them back.',
      examples: ["export keys.jsonl.gz"],
      load: () => import("./transfer/export.ts"),
    },
    import: {
      summary: "load keys from an export of Hedgerow, etcd or Consul",
      examples: ["import keys.jsonl.gz --dry-run"],
      load: () => import("./transfer/import.ts"),
    },
  }),
  ...underHeading("Locks and scheduled jobs", {
    lock: {
      summary: "run a command while holding a lock",
      details: `Waits for a lock, runs a command, and releases the lock when the command ends. A lock has one holder at a time in the whole cluster. Each holder gets a fencing token: a number that is greater than every earlier holder's. A write that names the token with --fence is refused once the lock has another holder.\n\n${HOLDER_EXIT_CODES}`,
      examples: ["lock nightly --wait 1m -- ./report.sh"],
      load: () => import("./commands/lock.ts"),
    },
    locks: {
      summary: "list who holds and who waits, or free a stuck lock",
      details:
        "Lists the held locks and the permits of semaphores, each with its holder and the number of waiters.",
      load: () => import("./locks/list.ts"),
      commands: {
        revoke: {
          summary: "take a lock or permit away from its holder",
          details:
            "Takes a lock, or a semaphore's permit, away from a holder that hangs. The holder is notified, but not killed. The next holder begins when the old holder's lease has expired: the time for which it may work without renewing.",
          examples: ["locks revoke billing", "locks revoke exports --owner orders"],
          load: () => import("./locks/revoke.ts"),
        },
      },
    },
    semaphore: {
      summary: "limit how many commands run at once",
      details:
        "A semaphore limits how many commands run at once in the whole cluster. Each running command holds one of the semaphore's permits.",
      commands: {
        acquire: {
          summary: "run a command while holding a permit",
          details: `Waits for one of a semaphore's permits, runs a command, and releases the permit when the command ends. At most --limit commands hold a permit at once in the whole cluster.\n\n${HOLDER_EXIT_CODES}`,
          examples: ["semaphore acquire exports --limit 3 -- ./export.sh"],
          load: () => import("./commands/semaphore-acquire.ts"),
        },
      },
    },
    schedule: {
      summary: "run a command as a cron job, once in the whole cluster",
      details:
        "Declares a schedule, and keeps running to start its command at the schedule's times. Start it on several machines: at each time, only one of them runs the command. If that machine crashes, another makes a new attempt.",
      examples: ['schedule report "30 2 * * *" -- ./report.sh'],
      load: () => import("./schedules/schedule.ts"),
    },
    schedules: {
      summary: "list, run, pause and delete cron jobs",
      details:
        'Lists the schedules, each with its next time and the outcome of its last run. A schedule is a cron job that your service or "hedgerow schedule" has declared.',
      load: () => import("./schedules/list.ts"),
      commands: {
        runs: {
          summary: "print the last 100 runs of a schedule, newest first",
          load: () => import("./schedules/runs.ts"),
        },
        run: {
          summary: "run a schedule's job once, now",
          details:
            "Runs a schedule's job once, now, in a process that declares the schedule. The schedule's next time does not change. To make up for a failed or skipped run, give its --time.",
          examples: [
            "schedules run report --wait",
            "schedules run report --time 2027-01-15T06:00:00Z --wait",
          ],
          load: () => import("./schedules/run-now.ts"),
        },
        pause: {
          summary: "skip a schedule's runs until it is resumed",
          details:
            'Skips a schedule\'s runs until "hedgerow schedules resume". A job that is running continues: stop it with "hedgerow locks revoke schedule/NAME".',
          load: () => import("./schedules/pause.ts"),
        },
        resume: {
          summary: "end a schedule's pause",
          details:
            "Ends a schedule's pause. The job runs again at its next time, and the skipped runs are not made up.",
          load: () => import("./schedules/resume.ts"),
        },
        delete: {
          summary: "delete a retired schedule with its history",
          load: () => import("./schedules/delete.ts"),
        },
      },
    },
  }),
  ...underHeading("Messages", {
    send: {
      summary: "send a message to the leader, or to one key's handler",
      details:
        "Sends a message to your service, and prints the reply. The message goes to the leader. With --key it goes to the key's owner: the one node that gets the messages of that key or actor. Exits with 3 if the service rejects the message.",
      examples: ["send hello", "send hello --key rooms/7"],
      load: () => import("./commands/send.ts"),
    },
    broadcast: {
      summary: "send a message to all nodes, and print their replies",
      load: () => import("./commands/broadcast.ts"),
    },
    publish: {
      summary: "send a message to the subscribers of a topic",
      details:
        "Sends a message to all current subscribers of a topic. A topic is a named channel that needs no setup. The message is not stored.",
      examples: ["publish news hello"],
      load: () => import("./commands/publish.ts"),
    },
    subscribe: {
      summary: "print the messages of a topic",
      details:
        "Prints the messages that are published to a topic from now on. If messages may have been missed, it reports a gap.",
      examples: ["subscribe news"],
      load: () => import("./commands/subscribe.ts"),
    },
  }),
  ...underHeading("Actors (keys with a stored state, and with timers called alarms)", {
    states: {
      summary: "list or change the prefixes whose keys are actors",
      details: `Lists the state prefixes, and how long each keeps the history of its actors' states. ${ACTOR_TERMS}`,
      load: () => import("./states/overview.ts"),
      commands: {
        list: {
          summary: "list the state prefixes",
          details:
            "Lists the state prefixes: the prefixes whose keys are actors. Into a pipe it prints only the prefixes, one per line.",
          load: () => import("./states/list.ts"),
        },
        add: {
          summary: "add a state prefix, or set how long it keeps history",
          details: `Adds a state prefix, or sets how long an existing one keeps the history of its actors' states. ${ACTOR_TERMS}`,
          examples: ["states add subs/ --keep-history 30d"],
          load: () => import("./states/add.ts"),
        },
        remove: {
          summary: "make the actors under a prefix ordinary keys again",
          details:
            "Makes the actors under a prefix ordinary keys again. Their alarms, which are their timers, will not fire, and their unfinished activities will not run.",
          load: () => import("./states/remove.ts"),
        },
      },
    },
    actor: {
      summary: "show, repair or erase one actor",
      details: `Shows, repairs or erases one actor. ${ACTOR_TERMS}`,
      commands: {
        show: {
          summary: "print an actor's state, alarms and activities, and the node that runs it",
          load: () => import("./actor/show.ts"),
        },
        "retry-alarm": {
          summary: "run one failed or retrying alarm of an actor now",
          load: () => import("./actor/retry-alarm.ts"),
        },
        "set-alarm": {
          summary: "set one alarm of an actor, or give it another time",
          details:
            "Sets one alarm of an actor, or gives it another time. Give either --at or --in.",
          examples: ["actor set-alarm subs/1 renew --in 30d"],
          load: () => import("./actor/set-alarm.ts"),
        },
        "cancel-alarm": {
          summary: "remove one alarm of an actor, and keep its state",
          load: () => import("./actor/cancel-alarm.ts"),
        },
        "retry-activity": {
          summary: "run one failed or retrying activity of an actor now",
          details: `Runs one failed or retrying activity now. If its result is stored, only its step "done" runs again. ${ACTIVITY_TERMS}`,
          load: () => import("./actor/retry-activity.ts"),
        },
        "cancel-activity": {
          summary: "cancel one activity, and let its actor learn how it ended",
          details: `Cancels one activity, as its actor would. No further attempt begins, a running one is signaled, and the actor's step "done" or "failed" follows. ${ACTIVITY_TERMS}`,
          load: () => import("./actor/cancel-activity.ts"),
        },
        "discard-activity": {
          summary: "remove one activity, without a step of its actor",
          details: `Removes one activity with any stored result, and signals a running attempt. The actor does not learn of it, and its state may still wait for the activity, so prefer "hedgerow actor cancel-activity". ${ACTIVITY_TERMS}`,
          load: () => import("./actor/discard-activity.ts"),
        },
        erase: {
          summary: "erase an actor for good",
          details:
            "Erases an actor's state, history, alarms and activities, and the ids by which it recognizes retried calls. This cannot be undone. Stop the actor's callers first, since any later call creates the actor again.",
          load: () => import("./actor/erase.ts"),
        },
      },
    },
    alarms: {
      summary: "list the alarms that are late or fail, or retry them",
      details:
        "Counts the alarms under each prefix of actors, and lists the retrying, late and failed alarms with their errors. An alarm is an actor's timer. It is pending until it has fired or failed.",
      load: () => import("./alarms/list.ts"),
      commands: {
        list: { summary: 'the same as "hedgerow alarms"', load: () => import("./alarms/list.ts") },
        retry: {
          summary: "run the failed and retrying alarms under a prefix now",
          details:
            'Runs the failed and retrying alarms of all actors whose keys begin with PREFIX now. For a single actor, use "hedgerow actor retry-alarm".',
          examples: ["alarms retry orders/"],
          load: () => import("./alarms/retry.ts"),
        },
      },
    },
    activities: {
      summary: "list the activities that are late or fail, or retry them",
      details: `Counts the unfinished activities by prefix and name, and lists the retrying, late and failed ones with their errors. ${ACTIVITY_TERMS}`,
      load: () => import("./activities/list.ts"),
      commands: {
        list: {
          summary: 'the same as "hedgerow activities"',
          load: () => import("./activities/list.ts"),
        },
        retry: {
          summary: "run the failed and retrying activities under a prefix now",
          details:
            'Runs the failed and retrying activities of all actors whose keys begin with PREFIX now. For a single one, use "hedgerow actor retry-activity".',
          examples: ["activities retry orders/ --name charge"],
          load: () => import("./activities/retry.ts"),
        },
      },
    },
    inbox: {
      summary: "list, retry or discard the calls that services have queued",
      details:
        "Counts the queued calls under each prefix of actors, and lists those that have an error. A queued call is a call to an actor that a service has committed in its own transaction.",
      load: () => import("./inbox/overview.ts"),
      commands: {
        calls: {
          summary: "list one actor's queued calls in their order",
          load: () => import("./inbox/calls.ts"),
        },
        retry: {
          summary: "run an actor's stopped, retrying or rejected call again",
          details:
            "Gives an actor's stopped or retrying call new attempts at once. A rejected call is retried only if you give its ID: it gets a new id, and runs after the actor's waiting calls.",
          examples: ["inbox retry subs/1"],
          load: () => import("./inbox/retry.ts"),
        },
        "retry-all": {
          summary: "run the stopped and retrying calls under a prefix now",
          details:
            "Gives new attempts to the stopped and retrying calls of all actors whose keys begin with PREFIX. Rejected calls stay rejected. If the command is interrupted, run it again.",
          examples: ["inbox retry-all subs/"],
          load: () => import("./inbox/retry-all.ts"),
        },
        discard: {
          summary: "delete queued calls of one actor or of a prefix",
          details:
            "Deletes queued calls. This cannot be undone. Give KEY with either ID or --all, or give --prefix.",
          examples: ["inbox discard subs/1 --all", "inbox discard --prefix subs/ --method strat"],
          load: () => import("./inbox/discard.ts"),
        },
      },
    },
  }),
  ...underHeading("Temporary data", {
    spill: {
      summary: "keep a list of records in the nodes' memory and on their disks",
      details: SPILL_TERMS,
      commands: {
        write: {
          summary: "append each line of stdin to a spill store, as one record",
          details: `Appends each line of stdin to a spill store, as one record. ${SPILL_TERMS}`,
          examples: ["spill write numbers --expiry 10m < numbers.txt"],
          load: () => import("./spill/write.ts"),
        },
        read: {
          summary: "print the records of a spill store, one per line",
          load: () => import("./spill/read.ts"),
        },
        stats: {
          summary: "print how much memory and disk space spill stores use, and their handles",
          load: () => import("./spill/stats.ts"),
        },
        close: {
          summary: "delete a spill store with its records",
          load: () => import("./spill/close.ts"),
        },
      },
    },
  }),
  ...underHeading("Set up and maintain a cluster", {
    k8s: {
      summary: "generate Kubernetes manifests",
      commands: {
        manifest: {
          summary: "print a Deployment and its related resources",
          details:
            'Prints the YAML of a Deployment of nodes and of its related resources, for "kubectl apply -f -". The command itself changes nothing.',
          load: () => import("./k8s/manifest.ts"),
        },
      },
    },
    schema: {
      summary: "create or upgrade Hedgerow's tables in the database",
      commands: {
        print: {
          summary: "print the SQL that creates the tables",
          load: () => import("./commands/schema-print.ts"),
        },
        apply: {
          summary: "create the tables and indexes that the database lacks",
          load: () => import("./commands/schema-apply.ts"),
        },
        upgrade: {
          summary: "allow deletes, expiry and transactions in older tables",
          details:
            "Upgrades the format of the log, which is the table of the keys and their versions. The new format allows deletes, expiry and transactions. Running nodes notice the new format by themselves.",
          load: () => import("./commands/schema-upgrade.ts"),
        },
        view: {
          summary: "print the SQL of a PostgreSQL view of the keys with a prefix",
          details:
            "Prints the SQL that creates a PostgreSQL view of the actors or other keys with a prefix, for your own queries. The command itself changes nothing: pipe its output into psql.",
          load: () => import("./commands/schema-view.ts"),
        },
        inbox: {
          summary: "print the SQL of a PostgreSQL function that queues calls to actors",
          details:
            "Prints the SQL that creates the table of queued calls, and a function with which your own transactions call the actors of a prefix. Nodes with --inbox do this themselves if they may change tables. The command changes nothing: pipe its output into psql. Then grant your service's role USAGE on the schema and EXECUTE on the function.",
          load: () => import("./commands/schema-inbox.ts"),
        },
      },
    },
    backup: {
      summary: "copy the SQLite file of a running cluster",
      load: () => import("./commands/backup.ts"),
    },
    restore: {
      summary: "release or hold the work of a restored or copied database",
      details:
        "Releases or holds the work of a restored or copied database. Such a database has alarms, activities, queued calls and cron jobs that the original has run or canceled since. While they are held, none of them runs.",
      commands: {
        release: {
          summary: "let the held alarms, activities, queued calls and cron jobs run",
          details:
            "Lets the held alarms, activities, queued calls and cron jobs run, in all clusters on the tables. First cancel the work that must not run again. After a move that has lost nothing, as by pg_upgrade, run it at once, even before the first node starts.",
          load: () => import("./restore/release.ts"),
        },
        hold: {
          summary: "hold that work in a copy that nodes cannot notice",
          details:
            "Holds the alarms, activities, queued calls and cron jobs in a copy that nodes cannot tell from the original, such as a snapshot of PostgreSQL's files. Run it before the first node starts there: a node that already runs does not notice it.",
          load: () => import("./restore/hold.ts"),
        },
      },
    },
    ca: {
      summary: "replace the certificate authority of the nodes",
      commands: {
        rotate: {
          summary: "create a new authority, which gradually replaces the current one",
          details:
            "Creates a new certificate authority in the database. The authority signs the certificates with which nodes encrypt their connections to each other. Running nodes change over to it gradually, without a restart.",
          load: () => import("./commands/ca-rotate.ts"),
        },
      },
    },
    shards: {
      summary: "change the number of groups in which nodes own keys",
      details: SHARD_TERMS,
      commands: {
        set: {
          summary: "change the number and placement of shards while no node runs",
          details: `Changes the number of shards, and how they are placed on the nodes. Stop all nodes first. ${SHARD_TERMS}`,
          load: () => import("./commands/shards-set.ts"),
        },
      },
    },
  }),
};

function underHeading(heading: string, commands: Commands): Commands {
  return Object.fromEntries(
    Object.entries(commands).map(([name, entry]) => [name, { ...entry, heading }]),
  );
}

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
