// Machines and containers as network namespaces on one bridge. Nothing leads from there to this machine's network.
import { appendFile, chmod, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { $ } from "bun";
import { atEnd, temporaryFolder } from "../../../kit/at-end.ts";

/** From the range for tests of networks. */
const SUBNET = "198.18.0";

export interface Host {
  readonly address: string;
  /** Runs its arguments on this host, with mounts of their own. They resolve the names of the network's hosts. */
  readonly within: readonly string[];
}

/** All namespaces are removed when the test ends. */
export class PrivateNetwork {
  #hostCount = 0;

  private constructor(
    private readonly bridgeNamespace: string,
    /** The hosts' /etc/hosts. */
    readonly hostsFile: string,
  ) {}

  static async create(): Promise<PrivateNetwork> {
    const namespace = await addNamespace();
    await $`ip -n ${namespace} link add name hosts up type bridge`;
    const hostsFile = join(await publicFolder(), "hosts");
    await writeFile(hostsFile, "127.0.0.1 localhost\n");
    return new PrivateNetwork(namespace, hostsFile);
  }

  /** Isolated hosts reach all hosts but each other. Several hosts may have the same alias. */
  async addHost(
    name: string,
    { isIsolated = false, aliases = [] as readonly string[] } = {},
  ): Promise<Host> {
    const number = ++this.#hostCount;
    const [address, port] = [`${SUBNET}.${number}`, `port${number}`];
    const namespace = await addNamespace();
    const link = (...words: string[]) => $`ip -n ${this.bridgeNamespace} link ${words}`;
    await link("add", port, "type", "veth", "peer", "name", "eth0", "netns", namespace);
    await link("set", port, "master", "hosts", "up");
    if (isIsolated) await link("set", port, "type", "bridge_slave", "isolated", "on");
    await $`ip -n ${namespace} addr add ${address}/24 dev eth0`;
    for (const device of ["lo", "eth0"]) await $`ip -n ${namespace} link set ${device} up`;
    await appendFile(this.hostsFile, `${[address, name, ...aliases].join(" ")}\n`);
    // `ip netns exec` makes a mount namespace too.
    const withNames = ["sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', this.hostsFile];
    return { address, within: ["ip", "netns", "exec", namespace, ...withNames] };
  }
}

async function addNamespace(): Promise<string> {
  const name = `hedgerow-${crypto.randomUUID()}`;
  await $`ip netns add ${name}`;
  atEnd(() => $`ip netns del ${name}`);
  return name;
}

/** Makes a temporary folder that all users can read. */
export async function publicFolder(): Promise<string> {
  const folder = await temporaryFolder();
  await chmod(folder, 0o755);
  return folder;
}
