import { HedgerowError } from "../../../src/errors.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import type { Address, StreamRoute } from "../../../src/rpc/port.ts";
import { copyOf } from "../../../src/peers/link/frames.ts";
import { Link } from "../../../src/peers/link/link.ts";
import type { Machine } from "./machine.ts";

/** Pause before lost data is sent again, as by TCP. */
const RESENT_MS = 200;

export interface StreamEnd {
  readonly address: Address;
  readonly machine: Machine;
  readonly streamRoutes: ReadonlyMap<string, StreamRoute>;
}

/** The network for a connection. */
export interface Wire {
  after(ms: number, run: () => void): void;
  delayMs(): number;
  onWrite(from: Address): void;
  /** Whether data from `from` to `to` is lost now. */
  blocked(from: Address, to: Address): boolean;
  /** The current listener at the address. */
  listener(address: Address): StreamEnd | undefined;
}

/** A simulated TCP connection between two real stream links. All data arrives in order, until the connection breaks. */
export class StreamConnection {
  readonly link: Link;
  #server: { readonly end: StreamEnd; readonly link: Link } | null = null;

  constructor(
    private readonly wire: Wire,
    self: Pick<StreamEnd, "address" | "machine">,
    private readonly to: Address,
  ) {
    this.link = new Link({ clock: self.machine, logger: silentLogger, peer: to });
    const refuse = (error: HedgerowError) =>
      this.#arrive(to, self.address, self.machine, () => this.link.cut(error));
    void this.#carry(this.link, self.machine, self.address, to, (bytes) => {
      const listener = wire.listener(to);
      if (this.#server === null) {
        if (listener === undefined)
          return refuse(error("unavailable", `${to} refused the connection`));
        this.#server = { end: listener, link: this.#serve(listener, self) };
      }
      const { end, link } = this.#server;
      if (listener?.machine !== end.machine) {
        return refuse(error("outcome_unknown", `the connection to ${to} broke`));
      }
      end.machine.arrive(() => {
        if (bytes === null) link.cut(error("outcome_unknown", "the caller closed the connection"));
        else link.receive(bytes);
      });
    });
  }

  #serve(end: StreamEnd, self: Pick<StreamEnd, "address" | "machine">): Link {
    const { machine, streamRoutes: routes } = end;
    const peer = self.address;
    const link = new Link({ clock: machine, logger: silentLogger, peer, routes });
    void this.#carry(link, machine, this.to, self.address, (bytes) =>
      self.machine.arrive(() => {
        if (bytes === null)
          this.link.cut(error("outcome_unknown", `${this.to} closed the connection`));
        else this.link.receive(bytes);
      }),
    );
    return link;
  }

  /** Delivers the link's data to the other side until the link ends. */
  async #carry(
    link: Link,
    machine: Machine,
    from: Address,
    to: Address,
    deliver: (bytes: Uint8Array | null) => void,
  ): Promise<void> {
    for (;;) {
      const next = await link.next();
      const bytes = next && copyOf(next);
      if (!machine.alive) return;
      this.wire.onWrite(from);
      await new Promise<void>((delivered) => {
        const attempt = () => {
          if (this.wire.blocked(from, to)) return this.wire.after(RESENT_MS, attempt);
          deliver(bytes);
          delivered();
        };
        this.wire.after(this.wire.delayMs(), attempt);
      });
      if (bytes === null) return;
    }
  }

  #arrive(from: Address, to: Address, machine: Machine, run: () => void): void {
    this.wire.after(this.wire.delayMs(), () => {
      if (!this.wire.blocked(from, to)) machine.arrive(run);
    });
  }
}

function error(code: "unavailable" | "outcome_unknown", message: string): HedgerowError {
  return new HedgerowError(code, message);
}
