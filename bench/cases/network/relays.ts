import { $ } from "bun";
import { freePort } from "../../../test/kit/ports.ts";
import { JsonLinesProcess } from "./json-lines.ts";

/** From a client to its node, between nodes, to the database, and the commit's wait for the standby. */
export const HOPS = ["K", "N", "D", "C"] as const;
export type Hop = (typeof HOPS)[number];
/** Milliseconds of a round trip. */
export type Delays = Readonly<Record<Hop, number>>;
export const NO_DELAYS: Delays = { K: 0, N: 0, D: 0, C: 0 };

/** Intercepting relays connect from this address, which is not redirected. */
const SOURCE = "127.0.0.9";

/** TCP relays that delay each kind of hop. Use them only in a network namespace of their own. */
export class Relays implements AsyncDisposable {
  readonly #processes: JsonLinesProcess[] = [];

  constructor(private readonly command: readonly string[]) {}

  /** Starts a relay before each of these ports. Returns the relays' ports. */
  async before(hop: Hop, ports: readonly number[], source = "127.0.0.1"): Promise<number[]> {
    const listens = ports.map(() => freePort());
    const routes = ports.map((port, i) => ({
      hop,
      listen: `127.0.0.1:${listens[i]}`,
      target: `127.0.0.1:${port}`,
      source,
    }));
    const relay = new JsonLinesProcess("a relay", [...this.command, JSON.stringify(routes)]);
    this.#processes.push(relay);
    await relay.read();
    return listens;
  }

  /** Redirects all connections to these ports through relays. A node advertises the address at which it listens. */
  async intercept(hop: Hop, ports: readonly number[]): Promise<void> {
    const rules = (await this.before(hop, ports, SOURCE)).map(
      (relay, i) => `ip saddr != ${SOURCE} tcp dport ${ports[i]} redirect to :${relay};`,
    );
    const chain = `chain out { type nat hook output priority -100; ${rules.join(" ")} }`;
    await $`nft ${`table ip bench { ${chain}; }`}`;
  }

  async setDelays(delays: Delays): Promise<void> {
    await Promise.all(this.#processes.map((relay) => relay.send(delays)));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#processes.map((relay) => relay[Symbol.asyncDispose]()));
  }
}
