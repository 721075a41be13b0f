import { expect, test } from "bun:test";
import { join } from "node:path";
import { $ } from "bun";
import { atEnd } from "../kit/at-end.ts";
import { Process, testFolder } from "../kit/cli/process-kit.ts";
import { resourcesOf, startOf } from "../repo/deploy/resources.ts";
import { describeUnless, missingTools } from "../kit/root.ts";
import { BINARY } from "./processes.ts";
import { until } from "../kit/wait.ts";

const TOKEN = "0123456789abcdef".repeat(4);

/** A network namespace with one IPv6 address. */
interface PodNetwork {
  readonly ip: string;
  readonly name: string;
}

/** Two namespaces that are connected to each other, and to nothing else. */
async function twoNetworks(): Promise<[PodNetwork, PodNetwork]> {
  const a = { ip: "fd00:10::5", name: `hedgerow-v6-${process.pid}-a` };
  const b = { ip: "fd00:10::1:2:3:4", name: `hedgerow-v6-${process.pid}-b` };
  for (const { name } of [a, b]) {
    await $`ip netns add ${name}`;
    atEnd(async () => void (await $`ip netns delete ${name}`));
  }
  await $`ip -n ${a.name} link add eth0 type veth peer name eth0 netns ${b.name}`;
  for (const { ip, name } of [a, b]) {
    await $`ip -n ${name} address add ${ip}/64 dev eth0 nodad`;
    await $`ip -n ${name} link set lo up && ip -n ${name} link set eth0 up`;
  }
  return [a, b];
}

describeUnless(missingTools("ip", "curl"), "pods with only IPv6", () => {
  test("with the manifest's arguments they form a cluster, and answer probes and clients", async () => {
    const folder = await testFolder();
    const tokenFile = join(folder, "tokens");
    await Bun.write(tokenFile, `rw ${TOKEN}\n`);
    const { Deployment } = resourcesOf(await $`${BINARY} k8s manifest --grpc`.quiet().text());
    const [a, b] = await twoNetworks();
    for (const { ip, name } of [a, b]) {
      const fields = { "status.podIP": ip, "metadata.namespace": "ours" };
      const { args, env } = startOf(Deployment.spec.template.spec.containers[0], fields);
      const volumes = {
        HEDGEROW_STORE: `sqlite:${folder}/test.db`,
        HEDGEROW_SPILL_DIR: folder,
        HEDGEROW_LEASE: "60s",
        HEDGEROW_CLIENT_TOKEN_FILE: tokenFile,
      };
      const program = ["ip", "netns", "exec", name, BINARY];
      const pod = new Process(args, folder, { ...env, ...volumes }, program);
      atEnd(async () => {
        pod.child.kill("SIGKILL");
        await pod.ended();
      });
      await until(`${ip} starts or ends`, () => /serving|^hedgerow/m.test(pod.stderr));
      expect(pod.stderr).toContain('"serving"');
    }

    for (const [from, to] of [
      [a, b],
      [b, a],
    ] as const) {
      const within = ["ip", "netns", "exec", from.name];
      const curl = (port: number, path: string, ...flags: string[]) =>
        $`${within} curl -gisS --noproxy "*" --max-time 60 ${flags} ${`http://[${to.ip}]:${port}${path}`}`
          .nothrow()
          .text();
      const isReady = async () => (await curl(9090, "/readyz")).startsWith("HTTP/1.1 200");
      await until(`${to.ip} is ready`, isReady);
      const put = await curl(9090, "/put", "-H", `authorization: Bearer ${TOKEN}`, "-d", "a b");
      expect(put).toStartWith("HTTP/1.1 200");
      expect(await curl(8081, "/", "--http2-prior-knowledge")).toStartWith("HTTP/2 ");
      await until(`${from.ip} lists both pods`, async () => {
        const members = await $`${within} ${BINARY} members --token-file ${tokenFile}`.text();
        return [a, b].every(({ ip }) => members.includes(`[${ip}]:8080`));
      });
    }
  });
});
