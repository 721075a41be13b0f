// A pod's network, seen from the cluster's machine.
import type { Cluster } from "./cluster.ts";
import type { Pod } from "./namespace.ts";

/** Drops all packets from and to the pod, as if its machine were lost. Kubernetes notices that only by the probes. */
export async function silence(cluster: Cluster, { ip }: Pod): Promise<void> {
  const addresses = await cluster.shell("ip -all netns exec ip -4 -oneline address show eth0");
  const network = addresses
    .split("netns: ")
    .find((each) => each.includes(` ${ip}/`))
    ?.split("\n")[0];
  if (network === undefined) throw new Error(`no pod has the address ${ip}`);
  await cluster.run(["ip", "netns", "exec", network, "iptables-restore"], {
    stdin: "*filter\n:INPUT DROP\n:OUTPUT DROP\nCOMMIT\n",
  });
}

/** For each open connection of the pod to a Service, the address of the pod behind it. */
export async function backendsOf(cluster: Cluster, { ip }: Pod): Promise<string[]> {
  const connections = await cluster.shell(
    `conntrack -L -p tcp --state ESTABLISHED --dst-nat --orig-src ${ip}`,
  );
  return Array.from(connections.matchAll(/dport=\d+ .*src=(\S+)/g), ([, backend = ""]) => backend);
}
