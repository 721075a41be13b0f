import { expect, test } from "bun:test";
import { cli } from "../../kit/cli/cli-kit.ts";

/** Invalid command lines without `hedgerow`, each with the start of its error line. */
const REFUSED = {
  "": `hedgerow: no command given: see "hedgerow --help"`,
  serv: "hedgerow: unknown command 'serv' (Did you mean serve?)",
  frobnicate: `hedgerow: unknown command 'frobnicate': see "hedgerow --help"`,
  "--frobnicate": `hedgerow: unknown option '--frobnicate': see "hedgerow --help"`,
  schema: `hedgerow schema: no command given: see "hedgerow schema --help"`,
  "schema prnt": "hedgerow schema: unknown command 'prnt' (Did you mean print?)",
  "schema zzz": `hedgerow schema: unknown command 'zzz': see "hedgerow schema --help"`,
  "schema print x": `hedgerow schema print: too many arguments for 'print'. Expected 0 arguments but got 1: x: see "hedgerow schema print --help"`,
  "schema print --store none": "hedgerow schema print: --store none has no tables: give --store",
  "schema apply --store none": "hedgerow schema apply: --store none has no tables: give --store",

  "put key": `hedgerow put: missing required argument 'VALUE': see "hedgerow put --help"`,
  "put k v w": `hedgerow put: too many arguments for 'put'. Expected 2 arguments but got 3: k, v, w: see "hedgerow put --help"`,
  "get k --limit x": "hedgerow get: --limit x: give a whole number from -2 to 1000000",
  "get k --server ftp://x": "hedgerow get: --server ftp://x: give a URL such as ",
  "send -x":
    "hedgerow send: unknown option '-x': put -- before a value that begins with -, or see \"hedgerow send --help\"",

  lock: `hedgerow lock: missing required argument 'NAME': see "hedgerow lock --help"`,
  "lock jobs": `hedgerow lock: missing required argument 'COMMAND': see "hedgerow lock --help"`,
  "lock jobs --lease 500ms -- true": "hedgerow lock: --lease 500ms: must be at least 1s",
  "lock jobs --wait soon -- true":
    "hedgerow lock: --wait soon: give a number with its unit, as in 500ms, 30s or 2m",
  "semaphore acquire jobs -- true":
    "hedgerow semaphore acquire: --limit is missing: give a whole number from 1 to 4294967295",

  "dev --store mysql:x":
    "hedgerow dev: --store mysql:x: give sqlite:PATH, postgres://USER@HOST:PORT/DATABASE, spanner:projects/P/instances/I/databases/D or none",
  "dev --nodes 0": "hedgerow dev: --nodes 0: give a whole number from 1 to 20",
  "dev --http-port 65535": "hedgerow dev: --http-port 65535: 3 nodes need ports up to 65537",
  "dev --peer-port 9091":
    "hedgerow dev: --http-port 9090 and --peer-port 9091: 3 nodes need them at least 3 apart",
  "dev --grpc-port 8081":
    "hedgerow dev: --peer-port 8080 and --grpc-port 8081: 3 nodes need them at least 3 apart",

  "serve --leese 5s": "hedgerow serve: unknown option '--leese' (Did you mean --lease?)",
  "serve -db=projects/p/instances/i/databases/d":
    'hedgerow serve: -db is a flag of Go\'s hedge: run "hedgerow serve" with --store spanner:projects/P/instances/I/databases/D\n',
  "-lockname demo -spindletable locks --logtable=log":
    'hedgerow: -lockname, -spindletable, -logtable are flags of Go\'s hedge: run "hedgerow serve" with --lock-name, --lock-table, --log-table\n',
  "doctor -table locks -name demo":
    'hedgerow doctor: -table, -name are flags of Go\'s hedge: run "hedgerow doctor" with --lock-table, --lock-name\n',
  "serve --name pod --zzz": `hedgerow serve: unknown option '--zzz': see "hedgerow serve --help"`,
  "put key -db": "hedgerow put: unknown option '-db': put -- before a value",
  "serve --zzz": `hedgerow serve: unknown option '--zzz': see "hedgerow serve --help"`,
  "serve --lease 1s": "hedgerow serve: --lease 1s: must be at least 2s",
  "serve --lease": `hedgerow serve: option '--lease <DURATION>' argument missing: see "hedgerow serve --help"`,
  "serve --spill-memory 10 MB":
    "hedgerow serve: too many arguments for 'serve'. Expected 0 arguments but got 1: MB: write 10MB without a space, or see \"hedgerow serve --help\"",
  "serve --store spanner:projects/p/instances/I/databases/dd":
    'hedgerow serve: --store spanner:projects/p/instances/I/databases/dd: instance "I": use 2 to 64 lower-case letters, ',
  "serve --on-send 127.0.0.1:9000":
    "hedgerow serve: --on-send 127.0.0.1:9000: give a URL such as http://",
  "serve --on-broadcast ftp://a/":
    "hedgerow serve: --on-broadcast ftp://a/: give a URL such as http://",
  "serve --on-send http://user:word@a/": "hedgerow serve: --on-send http://a/: give a URL",
  "serve --max-message 100": "hedgerow serve: --max-message 100: give a size from 1KiB to 64MiB",
  "serve --max-calls 0": "hedgerow serve: --max-calls 0: give a whole number from 1 to 1000000",
};

/** Flags that `serve` refuses before the node starts, each with the start of its error. */
const REFUSED_BY_SERVE = {
  "--client-tls-cert x": "--client-tls-cert and --client-tls-key go together: give both",
  "--spill-dir package.json": "--spill-dir package.json: ENOTDIR: not a directory",
  "--client-token-file missing": "--client-token-file missing cannot be read: ENOENT",
  "--http-hosts http://x": "--http-hosts http://x: give host names without a port",
  "--alarm-timeout 5s": "--alarm-timeout limits no alarm: give --on-key with it",
  "--alarm-limit games/=2": "--alarm-limit has no effect: give --on-key and --state-prefix games/",
  "--alarm-limit games/=193": "--alarm-limit games/=193: give each state prefix once",
  "--state-version games/=2":
    "--state-version has no effect: give --on-key and --state-prefix games/",
  "--callback-grace 5s": "--callback-grace keeps no request open: give --on-send, ",
  "--callback-key-file x":
    "--callback-key-file x signs nothing: give --on-send, --on-broadcast or --on-key with it",
  "--on-send http://127.0.0.1:1/ --callback-key-file missing":
    "--callback-key-file missing cannot be read: ENOENT",
  "--tls files --tls-cert x": "--tls files needs --tls-cert, --tls-key and --tls-ca",
  "--tls-cert x": "--tls auto reads no files: give --tls files, or leave ",
  "--store none": `tls auto keeps the cluster's authority in the store, and there is none: choose { cert, key, ca } (--tls files) or "none" (--tls none)`,
  "--on-key http://127.0.0.1:1/":
    "--on-key http://127.0.0.1:1/: keys have no owners: give all nodes --shards, such as 251",
  "--grpc-addr 127.0.0.1:7001 --http-addr :7001":
    "--http-addr :7001 and --grpc-addr 127.0.0.1:7001 are one address: give each a port of its own",
};

const FREE = "--peer-addr 127.0.0.1:0 --http-addr 127.0.0.1:0 --store sqlite:nowhere";
const refusedByServe = Object.entries(REFUSED_BY_SERVE).map(
  ([flags, line]) => [`serve ${FREE} ${flags}`, `hedgerow serve: ${line}`] as const,
);

test.each([...Object.entries(REFUSED), ...refusedByServe])(
  "%s exits with 2 and one line that names the fix",
  async (typed, line) => {
    const { code, stdout, stderr } = await cli(typed.match(/\S+/g) ?? []);
    expect({ code, stdout }).toEqual({ code: 2, stdout: "" });
    expect(stderr).toStartWith(line);
    expect(stderr).toMatch(/^.*\n$/);
  },
);

test.each([
  ["127.0.0.1:9090", "127.0.0.1:9090"],
  ["localhost:9090", "127.0.0.1:9090"],
  ["127.0.0.1:9090", ":9090"],
  ["", "0.0.0.0:8080"],
])("--peer-addr %j and --http-addr %j are refused as one address", async (peer, http) => {
  for (const command of ["serve", "doctor"]) {
    const { code, stderr } = await cli([command, "--peer-addr", peer, "--http-addr", http]);
    expect([code, stderr]).toEqual([
      2,
      `hedgerow ${command}: --peer-addr ${peer} and --http-addr ${http} are one address: give each a port of its own\n`,
    ]);
  }
});
