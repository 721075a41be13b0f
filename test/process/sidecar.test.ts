// The services of examples/ behind the nodes of a cluster: one each, as the containers of three pods.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PYTHON } from "../kit/python.ts";
import { describeUnless, missingPrograms } from "../kit/root.ts";
import { Cluster, freePlaces, type Node } from "./processes.ts";
import { until } from "../kit/wait.ts";

const examples = join(import.meta.dir, "../../examples/sidecar");
const KEY = "5e884898da28047151d0e56f8dc6292773603d0d6aabbd62a11ef721d1542d8";
const LISTENER = Bun.which("socat") === null ? "perl" : "socat";

const LANGUAGES = [
  {
    language: "python",
    needs: ["python3"],
    command: (port: string, keys: string) => [
      ...[...PYTHON, join(examples, "service.py"), "--port", port, "--key-file", keys],
    ],
  },
  {
    language: "shell",
    needs: ["sh", "awk", "sha256sum", "od", LISTENER],
    command: (port: string, keys: string) => [join(examples, "service.sh"), port, keys],
  },
];

/** A node's service. */
interface Service {
  readonly port: number;
  child: Bun.Subprocess;
}

for (const { language, needs, command } of LANGUAGES) {
  describeUnless(missingPrograms(...needs), `a sidecar in ${language}`, () => {
    let folder: string;
    let keys: string;
    let cluster: Cluster;
    const services: Service[] = [];

    const start = (port: number) =>
      Bun.spawn(command(String(port), keys), { stdout: "ignore", stderr: "inherit" });
    const listens = (port: number) =>
      fetch(`http://127.0.0.1:${port}/`, { method: "POST", body: "" }).then(
        ({ status }) => status === 401,
        () => false,
      );

    beforeAll(async () => {
      folder = await mkdtemp(join(tmpdir(), "hedgerow-sidecar-"));
      keys = join(folder, "keys");
      await writeFile(keys, `${KEY}\n`, { mode: 0o600 });
      const places = freePlaces(3).map(({ spare: [port], ...place }) => {
        services.push({ port, child: start(port) });
        const onSend = `HEDGEROW_ON_SEND=http://127.0.0.1:${port}/send`;
        const onBroadcast = `HEDGEROW_ON_BROADCAST=http://127.0.0.1:${port}/broadcast?all`;
        return { ...place, within: ["env", onSend, onBroadcast] };
      });
      cluster = await Cluster.start({ places, lease: "60s", flags: ["--callback-key-file", keys] });
      for (const { port } of services) await until("the service listens", () => listens(port));
    });

    afterAll(async () => {
      await cluster?.[Symbol.asyncDispose]();
      for (const { child } of services) {
        child.kill();
        await child.exited;
      }
      await rm(folder, { recursive: true });
    });

    /** Returns the reply as text, or the error. */
    const send = async (node: Node, text: string) => {
      const answer = await node.call<{ data: string }>("Send", { data: btoa(text) });
      return answer.ok ? atob(answer.value.data) : answer;
    };
    const replyOf = (kind: string, node: Node, attempt: number | string, text: string) =>
      `${kind} by ${language} at ${node.address}, attempt ${attempt}: ${text}`;
    const serviceOf = (node: Node) => services[cluster.nodes.indexOf(node)] as Service;

    test("the service beside each node answers messages to leader and members", async () => {
      const leader = await cluster.settled();
      for (const node of cluster.nodes) {
        expect(await send(node, "hello")).toBe(replyOf("send", leader, 1, "hello"));
        const { status, text } = await node.demo("/broadcast", "to all");
        expect(status).toBe(200);
        for (const member of cluster.nodes) {
          expect(text).toContain(`reply=${replyOf("broadcast", member, 1, "to all")}\n`);
        }
      }
    });

    test("no message is lost during a change of leader, and the next leader's service answers", async () => {
      const [leader, caller] = await cluster.leaderAndFollowers();
      leader.signal("SIGTERM");
      await leader.exited();
      const { status, text } = await caller.demo("/send", "meanwhile");
      const next = await cluster.settled();
      expect(next).not.toBe(leader);
      expect(status).toBe(200);
      expect(text).toMatch(new RegExp(`reply=${replyOf("send", next, "\\d+", "meanwhile")}\n$`));
      leader.start();
      expect(await cluster.settled()).toBe(next);
      for (const node of cluster.nodes) {
        expect(await send(node, "after")).toBe(replyOf("send", next, 1, "after"));
      }
      const all = await leader.demo("/broadcast", "all again");
      expect(all.text.match(/broadcast by/g)?.length).toBe(3);
    });

    test("a dead service gives the caller a clear error and the log one warning; after a restart it answers", async () => {
      const [leader, caller] = await cluster.leaderAndFollowers();
      const service = serviceOf(leader);
      service.child.kill("SIGKILL");
      await service.child.exited;
      const said = `the service at http://127.0.0.1:${service.port}/send cannot be reached: ECONNREFUSED`;
      for (let i = 0; i < 3; i++) {
        expect(await send(caller, "x")).toMatchObject({ code: "internal", message: said });
      }
      const warnings = () =>
        leader.stderr.split("\n").filter((line) => line.includes("did not accept"));
      await until("the leader warns", () => warnings().length > 0);
      expect(warnings()).toHaveLength(1);
      // Membership and the lease do not depend on the service. The other services answer broadcasts.
      expect(await cluster.settled()).toBe(leader);
      expect((await caller.demo("/broadcast", "x")).text.match(/broadcast by/g)?.length).toBe(2);
      service.child = start(service.port);
      await until("the service listens", () => listens(service.port));
      expect(await send(caller, "back")).toBe(replyOf("send", leader, 1, "back"));
    });
  });
}
