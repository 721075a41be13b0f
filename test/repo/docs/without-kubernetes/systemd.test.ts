import { expect, test } from "bun:test";
import { appendFile, readdir, stat } from "node:fs/promises";
import { $ } from "bun";
import type { Process } from "../../../kit/cli/process-kit.ts";
import { describeUnless } from "../../../kit/root.ts";
import { until } from "../../../kit/wait.ts";
import { blockWith } from "../shell.ts";
import {
  HostPostgres,
  MEMBER,
  missingFor,
  PAGE,
  runOn,
  startOn,
  TIMEOUT_MS,
  WITHOUT_TLS,
} from "./host-programs.ts";
import { PrivateNetwork } from "./private-network.ts";
import { INSTALLED_UNIT, SystemdMachine } from "./systemd-machine.ts";

const [SET_UP = "", CHECK = ""] = blockWith(PAGE, "systemctl enable", WITHOUT_TLS).split(
  "sudo systemctl enable --now hedgerow\n",
);

/** Runs the page's commands up to the unit's start. Returns a function that runs later commands of the same shell. */
async function setUp(machine: SystemdMachine, commands = SET_UP) {
  const script = `sudo() { "$@"; }\n${commands}printf %s "$HEDGEROW_TOKEN"`;
  const HEDGEROW_TOKEN = await runOn(machine, ["sh", "-ec", script]);
  return (later: string) => runOn(machine, ["sh", "-ec", later], { HEDGEROW_TOKEN });
}

async function expectCleanStop(node: Process): Promise<void> {
  node.child.kill("SIGTERM");
  expect(await node.ended(), node.stderr).toBe(0);
}

/** The system calls of a group such as `@system-service`, by systemd's own list. */
async function callsOfGroup(group: string): Promise<string[]> {
  const listing = await $`systemd-analyze syscall-filter ${group}`.text();
  const entries = listing.match(/(?<=^ +)[@\w-]+$/gm) ?? [];
  const lists = entries.map((entry) => (entry.startsWith("@") ? callsOfGroup(entry) : [entry]));
  return (await Promise.all(lists)).flat();
}

async function expectOnlyAllowedCalls(machine: SystemdMachine): Promise<void> {
  const { calls, families } = await machine.traced();
  const groups = (await machine.setting("SystemCallFilter")).split(" ");
  const allowed = new Set((await Promise.all(groups.map(callsOfGroup))).flat());
  const allowedFamilies = new Set((await machine.setting("RestrictAddressFamilies")).split(" "));
  expect([calls.has("listen"), families.has("AF_NETLINK")]).toEqual([true, true]);
  expect([...calls.difference(allowed), ...families.difference(allowedFamilies)]).toEqual([]);
}

describeUnless(missingFor("systemd-analyze", "strace"), "deploy/systemd", () => {
  test("systemd-analyze accepts the installed unit, but not a misspelled setting", async () => {
    const machine = await SystemdMachine.create(await PrivateNetwork.create(), "one");
    await setUp(machine);
    const verify = async () => {
      const verifying = startOn(machine, ["systemd-analyze", "verify", INSTALLED_UNIT]);
      return [await verifying.ended(), verifying.stdout + verifying.stderr];
    };
    expect(await verify()).toEqual([0, ""]);
    expect(
      (await stat(machine.pathOf(await machine.setting("EnvironmentFile")))).mode & 0o777,
    ).toBe(0o600);
    await appendFile(machine.pathOf(INSTALLED_UNIT), "[Service]\nProtectHomes=yes\n");
    expect((await verify())[1]).toContain("ProtectHomes");
  });

  test(
    "after the page's commands on two machines their nodes form a cluster, within the unit's sandbox",
    async () => {
      const network = await PrivateNetwork.create();
      const postgres = await HostPostgres.createExample(network);
      const one = await SystemdMachine.create(network, "one");
      const two = await SystemdMachine.create(network, "two");
      const [runOnOne, runOnTwo] = [await setUp(one), await setUp(two)];

      await postgres.stop();
      const early = await one.startUnit();
      expect(await early.ended(), early.stderr).toBe(1);
      expect(await one.setting("Restart")).toBe("always");
      await postgres.start();

      const first = await one.startUnit();
      // A node serves before its election, and has no role until then. A failed command still fails the test.
      await until("one member", async () => (await runOnOne(CHECK)).match(MEMBER)?.length === 1);
      const second = await two.startUnit();
      await until("two members", async () => (await runOnTwo(CHECK)).match(MEMBER)?.length === 2);
      await runOnTwo(
        "hedgerow semaphore acquire exports --limit 1 --wait 1m -- hedgerow put greeting hello",
      );
      expect(await runOnOne("hedgerow get greeting --raw")).toStartWith("hello");
      expect(await runOnOne("curl -si http://127.0.0.1:9090/metrics")).toStartWith("HTTP/1.1 401");
      // The newest records stay in memory, so the node needs many megabytes before it writes a file.
      await runOnOne("seq -f %0999g 30000 | hedgerow spill write numbers --memory 0 --expiry 10m");
      expect(await runOnOne("hedgerow spill stats numbers")).toMatch(/^local disk +[1-9]/m);
      expect(await runOnOne("hedgerow spill read numbers | wc -c")).toBe("30000000\n");

      await expectCleanStop(first);
      await runOnTwo("hedgerow semaphore acquire exports --limit 1 --wait 1m -- true");
      await expectCleanStop(second);
      await expectOnlyAllowedCalls(one);
    },
    TIMEOUT_MS,
  );

  test(
    "without HEDGEROW_STORE the node keeps its SQLite file in the unit's folder",
    async () => {
      const machine = await SystemdMachine.create(await PrivateNetwork.create(), "one");
      const run = await setUp(machine, SET_UP.replace(/^HEDGEROW_STORE=.*\n/m, ""));
      const node = await machine.startUnit();
      await run(`${CHECK}hedgerow put greeting hello`);
      await expectCleanStop(node);
      expect(await readdir(machine.pathOf("/var/lib/hedgerow"))).toContain("hedgerow.db");
      await expectOnlyAllowedCalls(machine);
    },
    TIMEOUT_MS,
  );
});
