import { expect, test } from "bun:test";
import { CLIENT_FLAGS, SERVE_FLAGS } from "../../../src/cli/flags.ts";
import { variableWarnings } from "../../../src/cli/serve/variable-warnings.ts";
import { testFolder } from "../../kit/cli/process-kit.ts";
import { ANY_PORTS, startProcess } from "../../kit/cli/serve-kit.ts";

const flags = { ...SERVE_FLAGS, ...CLIENT_FLAGS };
const warnings = (...names: string[]) =>
  variableWarnings(Object.fromEntries(names.map((name) => [name, "x"])), flags);

test("a mistyped variable is reported with the nearest name", () => {
  expect(warnings("HEDGEROW_LEESE", "HEDGEROW_SPIL_MEMORY", "HEDGEROW_MAX_STREAM")).toEqual([
    "HEDGEROW_LEESE is not a setting and has no effect: set HEDGEROW_LEASE",
    "HEDGEROW_SPIL_MEMORY is not a setting and has no effect: set HEDGEROW_SPILL_MEMORY",
    "HEDGEROW_MAX_STREAM is not a setting and has no effect: set HEDGEROW_MAX_STREAMS",
  ]);
});

test("known variables, those of other programs and Kubernetes' service links are not reported", () => {
  const links = ["HEDGEROW", "HEDGEROW_GRPC", "HEDGEROW_HTTP", "HEDGEROW_PEERS"].flatMap((name) => [
    `${name}_SERVICE_HOST`,
    `${name}_SERVICE_PORT`,
    `${name}_SERVICE_PORT_HTTP`,
    `${name}_PORT`,
    `${name}_PORT_8080_TCP`,
    `${name}_PORT_8080_TCP_PROTO`,
    `${name}_PORT_8080_TCP_PORT`,
    `${name}_PORT_8080_TCP_ADDR`,
  ]);
  const others = ["HEDGEROW_LONG", "HEDGEROW_LOCK_TOKEN", "HEDGEROW_SEMAPHORE_OWNER", "PATH"];
  expect(
    warnings(...links, ...others, "HEDGEROW_LEASE", "HEDGEROW_SERVER", "HEDGEROW_TOKEN"),
  ).toEqual([]);
});

const OTHER_CLUSTER = "be in another cluster";
const OPEN = "take calls without a token";

test.each([
  ["HEDGEROW_STOR", "HEDGEROW_STORE", OTHER_CLUSTER, "sqlite:a.db", "--store=sqlite:a.db"],
  ["HEDGEROW_SOTRE", "HEDGEROW_STORE", OTHER_CLUSTER, "sqlite:a.db", "--store=sqlite:a.db"],
  ["HEDGEROW_LOCKNAME", "HEDGEROW_LOCK_NAME", OTHER_CLUSTER, "orders", "--lock-name=orders"],
  ["HEDGEROW_CLIENT_TOKEN", "HEDGEROW_CLIENT_TOKENS", OPEN, "rw x", "--open"],
  [
    "HEDGEROW_CLIENT_TOKENS_FILE",
    "HEDGEROW_CLIENT_TOKEN_FILE",
    OPEN,
    "tokens",
    "--client-tokens=rw 0123456789abcdef",
  ],
])(
  "%s in place of %s is refused unless the setting is given, since the node would %s",
  async (name, meant, effect, value, flag) => {
    const folder = await testFolder();
    const node = startProcess(["serve", ...ANY_PORTS], folder, { [name]: value });
    await node.waitForOutput(/serving|hedgerow serve:/);
    expect(node.stderr).toBe(
      `hedgerow serve: ${name} is not a setting, so this node would ${effect}: set ${meant}\n`,
    );
    const given = startProcess(["serve", ...ANY_PORTS, flag], folder, { [name]: value });
    await given.waitForOutput(/serving/);
  },
);
