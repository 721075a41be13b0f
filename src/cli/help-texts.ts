// The texts of the program's own help, and the texts that the help of several commands shares.

export const PROGRAM_TERMS =
  "A node is one Hedgerow process. The nodes that share a database are the members of a cluster, and one of them is the leader. Most commands call a running node, by default at http://127.0.0.1:9090.";

export const FIRST_STEPS = `To begin, run "hedgerow dev", and in a second terminal "hedgerow status".
"hedgerow COMMAND --help" explains a command and its flags.
Write durations as 500ms, 30s, 5m, 2h or 7d, and sizes as 256MB or 1GiB.`;

export const NODE_TERMS = `The store is the database that the nodes share, and a node's peers are the other nodes. One node is the leader, which commits the writes. A client is a program that calls a node. Your service can also run beside a node, its sidecar, and get messages from it: either the service attaches to the node with a client library, or the node calls the service's URLs.

A key is a name with a stored value, and each write adds a version. With --shards, each key has an owner: the one node that gets its messages. An actor is a key with a stored state, and with timers called alarms. A spill store is a temporary list of records in the nodes' memory and on their disks.`;

export const HOLDER_EXIT_CODES = `Exits with the command's own code, or with:
  1         no node was reached, or the node refused; the command has not run
  124       --wait ran out; the command has not run
  125       the lock or permit was lost, and the command got SIGTERM
  126, 127  the command cannot run, or does not exist
  128+N     signal N ended the command or the wait`;

export const ACTOR_TERMS =
  "An actor is a key with a stored state, and with timers called alarms. Each key that begins with a state prefix, such as subs/, is an actor.";

export const ACTIVITY_TERMS =
  "An activity is slow work, such as a call to another system, that an actor has started and that runs beside it.";

export const SPILL_TERMS =
  'A spill store is a temporary list of records that may be larger than one machine\'s memory: it spills to disk and to other nodes. Its name is valid at the node that created it, and its handle, which "hedgerow spill stats" prints, at any node.';

export const SHARD_TERMS =
  "Keys are divided into groups called shards. Each shard belongs to one node, which owns its keys and gets their messages.";
