import { expect } from "bun:test";
import { type Environment, environmentName, flagName } from "../../src/cli/flag.ts";
import { runProgram } from "../../src/cli/program.ts";
import { createClient } from "../../src/client/client.ts";
import { Hedgerow } from "../../src/index.ts";
import { checkOptions } from "../../src/node/options/check-options.ts";
import { atEnd, temporaryFolder } from "../kit/at-end.ts";
import { cliKit } from "../kit/cli/cli-kit.ts";
import { freePort } from "../kit/ports.ts";
import type { Prng } from "../simulation/world/prng.ts";
import { rounds, test } from "./kit/rounds.ts";
import { specs } from "./kit/typed.ts";

// Whatever part of these texts is taken for a host and port, it is the closed port 1 of this machine.
const AT = "127.0.0.1:1";
const FORMS: readonly ((password: string) => string)[] = [
  (password) => `postgres://127.0.0.1:${password}@${AT}/db`,
  (password) => `postgresql://127.0.0.1:${password}@${AT}/db?no_such=1`,
  (password) => `postgres://127.0.0.1:1/${password}@${AT}/db`,
  (password) => `postgres://127.0.0.1:1?${password}@${AT}/db`,
  (password) => `postgres:/127.0.0.1:${password}@${AT}/db`,
  (password) => `postgres://${AT}/db?password=${password}`,
  (password) => `postgres://${AT}/db&password=${password}`,
  (password) => `postgres://${AT};password=${password}`,
  (password) => `postgres://${AT}/db?sslrootcert=/root.pem?password=${password}`,
  (password) => `postgres://${AT}/db?sslpassword=${password}&sslmode=x`,
  (password) => `host=127.0.0.1 port=1 password=${password} dbname=db`,
  (password) => `password = '${password}' host=127.0.0.1`,
  (password) => `Host=127.0.0.1;Password=${password};Database=db`,
  (password) => `jdbc:postgresql://${AT}/db?user=me&password=${password}`,
  (password) => `postgresql+psycopg://127.0.0.1:${password}@${AT}/db`,
  (password) => `redis://:${password}@${AT}`,
  (password) => `http://127.0.0.1:${password}@${AT}/`,
  (password) => `sqlite://127.0.0.1:${password}@${AT}/db`,
  (password) => `spanner://127.0.0.1:${password}@${AT}/db`,
  (password) => `127.0.0.1:${password}@${AT}/db`,
];
const SEPARATORS = ["", "", "", "", ...'@:/?#&=,;%+ "\\é'];
/** Each half of each password. No random id has a `u`. */
const LEAK = /zqu7w|xju9v/i;
/** Milliseconds after which a command that has started its work is stopped. */
const RUN_MS = 300;

function typedPassword(prng: Prng): string {
  return prng.pick(FORMS)(`Zqu7w${prng.pick(SEPARATORS)}Xju9v`);
}

let stores = 0;

/** Each node has a store of its own, since the nodes of a cluster tell each other their names and labels. */
function newStore(): string {
  return `sqlite:./${++stores}.db`;
}

/** Commands create files that are named like the typed texts. */
async function enterTemporaryFolder(): Promise<void> {
  const before = process.cwd();
  process.chdir(await temporaryFolder());
  atEnd(() => process.chdir(before));
}

/** The lines of a command's output that contain a part of the password. */
async function leaksOf(argv: readonly string[], variables: Environment = {}): Promise<string[]> {
  const environment = {
    HEDGEROW_SERVER: `http://${AT}`,
    HEDGEROW_HTTP_ADDR: "127.0.0.1:0",
    HEDGEROW_PEER_ADDR: "127.0.0.1:0",
    HEDGEROW_STORE: newStore(),
    HEDGEROW_LOG_LEVEL: "debug",
    ...variables,
  };
  const { context, written, stop } = cliKit(argv, environment, new Uint8Array());
  const timer = setTimeout(() => stop.abort(), RUN_MS);
  await runProgram(context);
  clearTimeout(timer);
  const lines = `${written.stdout}\n${written.stderr}`
    .split("\n")
    .filter((line) => LEAK.test(line));
  // A manifest's Secret has the store's URL as data.
  const isSecret = (line: string) => argv[0] === "k8s" && line.startsWith("  url: ");
  return lines
    .filter((line) => !isSecret(line))
    .map((line) => `${JSON.stringify([argv, variables])}: ${line}`);
}

test("no command repeats a password, in whatever operand, flag or variable it was typed", async () => {
  await enterTemporaryFolder();
  const commands = await specs();
  await rounds(1, async (prng) => {
    const leaks = await leaksOf([typedPassword(prng)]);
    for (const [command, { flags, operands = {} }] of commands) {
      const words = command.split(" ");
      const required = Object.keys(operands)
        .filter((name) => !name.startsWith("["))
        .map(() => "x");
      const ports = ["--nodes=1", `--http-port=${freePort()}`, `--peer-port=${freePort()}`];
      const valid = [...words, ...required, ...(command === "dev" ? ports : [])];
      const text = () => typedPassword(prng);
      const runs = [
        leaksOf([words[0] as string, text()]),
        leaksOf([...valid, ...text().split(" ")]),
        ...required.map((_, i) => leaksOf([...words, ...required.with(i, text())])),
        leaksOf([...valid, `--stor=${text()}`]),
        leaksOf([...valid, `-s${text()}`]),
        leaksOf([...valid, "--pass=Zqu7w"]),
        leaksOf([...valid, "--password", "Zqu7w"]),
        leaksOf([...valid, `--json=${text()}`]),
        leaksOf(valid, { HEDGEROW_STOR: text() }),
        ...Object.keys(flags).map((key) =>
          prng.pick([
            () => leaksOf([...valid, flagName(key), text()]),
            () => leaksOf([...valid, `${flagName(key)}=${text()}`]),
            () => leaksOf(valid, { [environmentName(key)]: text() }),
          ])(),
        ),
      ];
      leaks.push(...(await Promise.all(runs)).flat());
    }
    expect(leaks).toEqual([]);
  });
});

test("the library repeats no password of an option in an error, its causes or the log", async () => {
  await enterTemporaryFolder();
  const names = [...Object.keys(checkOptions({})), "lease", "otlpEndpoint", "storeUrl"];
  await rounds(4, async (prng) => {
    const text = typedPassword(prng);
    const nested = [
      { join: [text] },
      { tls: { cert: text, key: text, ca: text } },
      { route: { listen: text, to: text } },
      { route: { listen: "127.0.0.1:0", to: AT, key: text }, shards: 1 },
    ];
    const outputs = [...names.map((name) => ({ [name]: text })), ...nested].map(async (options) => {
      const said: unknown[] = [];
      const log = (...line: unknown[]) => void said.push(line);
      const logger = { debug: log, info: log, warn: log, error: log };
      const all = { store: newStore(), address: "127.0.0.1:0", logger, ...options };
      await Hedgerow.start(all, { timeoutMs: RUN_MS }).then((node) => node.stop(), log);
      return Bun.inspect(said, { depth: 10 });
    });
    const client = async () =>
      await createClient({ addresses: [text], retries: 0 }).get(
        { key: "k" },
        { timeoutMs: RUN_MS },
      );
    outputs.push(client().then(String, (error: unknown) => Bun.inspect(error, { depth: 10 })));
    const lines = (await Promise.all(outputs)).join("\n").split("\n");
    // Bun adds lines of source code to an error.
    expect(lines.filter((line) => LEAK.test(line) && !/^\s*\d+ \|/.test(line))).toEqual([]);
  });
});
