// Releases before 0.6.0 have no feeds and no topics. Watches must work beside them, and topics must say what is missing.
import { expect, test } from "bun:test";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { eventsOf, watchErrors } from "../../../interop/client-trial/checks.ts";
import { Consumer, type ConsumerMethod } from "../../../interop/client-trial/consumer.ts";
import { DriverProcess } from "../../../interop/client-trial/driver-process.ts";
import { DRIVERS } from "../../../interop/client-trial/drivers.ts";
import { preparedDrivers } from "../../../interop/client-trial/prepared-drivers.ts";
import { TopicTraffic } from "../../../interop/client-trial/topic-traffic.ts";
import { atEnd, temporaryFolder } from "../../../kit/at-end.ts";
import { serve } from "../../../kit/cli/serve-kit.ts";
import {
  RELEASE_91C23CB3,
  RELEASES_WITH_CLIENTS,
  RELEASES_WITHOUT_STATES,
} from "../../../kit/released.ts";
import { TcpProxy } from "../../../kit/tcp-proxy.ts";
import { until } from "../../../kit/wait.ts";
import { BINARY, Cluster, freePlaces, Node, type Place } from "../../processes.ts";
import { releasedDrivers } from "../drivers.ts";

const TIMEOUT_MS = 600_000;
const WAIT_MS = 120_000;
const TOKENS = { rw: "w".repeat(32), ro: "r".repeat(32) } as const;
const WATCHES = ["WatchKey", "WatchPrefix", "Mirror"] as const;
/** Longer than the 5 s between two gaps for a member without topics. */
const QUIET_MS = 7_000;

const commandOf = preparedDrivers(DRIVERS);

/** Starts a driver whose only address is `url`. It ends with the test. */
async function startDriver(
  command: readonly string[],
  name: string,
  url: string,
): Promise<DriverProcess> {
  const proxy = await TcpProxy.before(new URL(url).host);
  const driver = new DriverProcess(command, name, [proxy]);
  atEnd(() => proxy[Symbol.asyncDispose]());
  atEnd(() => driver[Symbol.asyncDispose]());
  return driver;
}

/** Each of these consumers gets the versions of the key "k", also after its connection has broken. */
async function expectWatchesWork(
  drivers: readonly DriverProcess[],
  methods: readonly ConsumerMethod[],
  put: (value: string) => Promise<{ readonly ok: boolean }>,
): Promise<void> {
  expect(await put("1")).toMatchObject({ ok: true });
  const consumers = await Promise.all(
    drivers.flatMap((driver) => methods.map((method) => Consumer.start(driver, method, "k"))),
  );
  for (const value of ["2", "3"]) {
    if (value === "3") for (const driver of drivers) driver.reconnect();
    expect(await put(value)).toMatchObject({ ok: true });
    await Promise.all(consumers.map((consumer) => consumer.received(value)));
  }
  for (const { name, values } of consumers) expect(values, name).toEqual(["1", "2", "3"]);
}

test.each(RELEASES_WITHOUT_STATES)(
  "at a node of $name, each client watches and mirrors by single streams, and topics are not supported, also with a read-only token",
  async (release) => {
    const folder = await temporaryFolder();
    const tokens = join(folder, "tokens");
    await writeFile(tokens, `rw ${TOKENS.rw}\nro ${TOKENS.ro}\n`, { mode: 0o600 });
    const program = [process.execPath, await release.extract(join(folder, "released"))];
    const { url } = await serve(folder, ["--client-token-file", tokens], program);
    const driversWith = (access: keyof typeof TOKENS) =>
      Promise.all(
        Object.keys(DRIVERS).map((name) =>
          startDriver(
            ["env", `DRIVER_TOKEN=${TOKENS[access]}`, ...commandOf(name)],
            `${name}, ${access}`,
            url,
          ),
        ),
      );
    const [writers, readers] = [await driversWith("rw"), await driversWith("ro")];

    const hasPrefixes = release
      .text("proto/hedgerow/v1/hedgerow.proto")
      .includes("rpc WatchPrefix(");
    await expectWatchesWork(
      [...writers, ...readers],
      hasPrefixes ? WATCHES : ["WatchKey"],
      (value) => (writers[0] as DriverProcess).call("Put", { key: "k", value, id: value }, WAIT_MS),
    );

    const expectUnsupported = async (driver: DriverProcess, method: string) =>
      expect(
        await driver.call(method, { key: "t", value: "1" }, WAIT_MS),
        `${method} in ${driver.name}`,
      ).toMatchObject({
        code: "not_supported",
        message: expect.stringContaining("update the node"),
      });
    for (const driver of [...writers, ...readers]) await expectUnsupported(driver, "Subscribe");
    for (const driver of writers) await expectUnsupported(driver, "Publish");
  },
  TIMEOUT_MS,
);

test.each(RELEASES_WITH_CLIENTS)(
  "at a current node, the watches of each client of $name get every version, and resume",
  async (release) => {
    const commands = await releasedDrivers(release, "client-trial", await temporaryFolder());
    for (const [name, command] of commands) {
      await using cluster = await Cluster.start({ nodes: 1, lease: "60s" });
      const node = await cluster.settled(WAIT_MS);
      await using driver = await startDriver(command, "a", node.url);
      driver.compete();
      const seen = () =>
        (["version", "change"] as const).map((kind) =>
          eventsOf(driver.events, kind).map(({ value }) => value),
        );
      for (const _ of ["before the break", "after it"]) {
        const wanted = Math.max(...seen().map(({ length }) => length)) + 5;
        await until(
          `the watches of ${name} get versions`,
          () => seen().every(({ length }) => length >= wanted),
          WAIT_MS,
        );
        driver.reconnect();
      }
      const [versions = [], changes = []] = seen();
      const history = (await node.entries(driver.key)).map(({ value = "" }) => value).reverse();
      expect(watchErrors(name, versions, history)).toEqual([]);
      expect(watchErrors(name, changes, history.slice(history.indexOf(changes[0] ?? "")))).toEqual(
        [],
      );
    }
  },
  TIMEOUT_MS,
);

test(
  `while a member is of ${RELEASE_91C23CB3.name}, feeds work and subscribers get messages with repeated gaps, which end after its update`,
  async () => {
    const folder = await temporaryFolder();
    const binary = join(folder, "hedgerow");
    const program = await RELEASE_91C23CB3.extract(join(folder, "released"));
    await writeFile(binary, `#!/bin/sh\nexec "${process.execPath}" "${program}" "$@"\n`, {
      mode: 0o755,
    });
    await using cluster = await Cluster.start({ nodes: 1, lease: "60s", binary });
    const olderLeader = await cluster.settled(WAIT_MS);
    const joinAt = async (place: Place, members: number): Promise<Node> => {
      const node = new Node(cluster.folder, place, ["--lease", "60s"], BINARY);
      node.start();
      atEnd(() => node.signal("SIGKILL"));
      await until(
        "a node joins",
        async () => ((await node.status())?.members?.length ?? 0) >= members,
        WAIT_MS,
      );
      return node;
    };
    const nodes = await Promise.all(freePlaces(2).map((place) => joinAt(place, 3)));
    const drivers = await Promise.all(
      Object.keys(DRIVERS).map((name, i) =>
        startDriver(commandOf(name), name, (nodes[i % 2] as Node).url),
      ),
    );

    await expectWatchesWork(drivers, WATCHES, (value) => olderLeader.put("k", value, value));
    for (const node of nodes) expect(await node.metric("hedgerow_feed_items")).toBeGreaterThan(0);

    const topic = await TopicTraffic.start(drivers, 100);
    const gaps = () =>
      topic.subscribers.map(({ values }) => values.filter((each) => each === "gap").length);
    await until("gaps repeat", () => gaps().every((count) => count >= 3), WAIT_MS);
    await until("messages arrive", topic.flowsAgain(), WAIT_MS);
    for (const node of nodes) expect(node.stderr).toContain("update that member");

    olderLeader.signal("SIGTERM");
    await olderLeader.exited();
    await joinAt(olderLeader.place, 3);
    const staysQuiet = async () => {
      const before = gaps().join();
      await Bun.sleep(QUIET_MS);
      return gaps().join() === before;
    };
    await until("the gaps end", staysQuiet, WAIT_MS);
    await until("messages still arrive", topic.flowsAgain(), WAIT_MS);
    await topic.stop();
    expect(await topic.violations(WAIT_MS)).toEqual([]);
  },
  TIMEOUT_MS,
);
