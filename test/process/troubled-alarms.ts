// A program whose alarms fail or are late, for the tests of the operators' tools.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type Hedgerow, keyState, silentLogger } from "../../src/index.ts";
import { ALARM_ROWS, type StoredAlarm } from "../../src/actors/alarms/stored-alarm.ts";
import { temporaryFolder } from "../kit/at-end.ts";
import { STALL_PROOF, start } from "../kit/started.ts";
import { until } from "../kit/wait.ts";

export const DECLINED = "the <b>bank</b> does not respond";
export const ALARM_TOKENS = { rw: "rw-0123456789abcdef", ro: "ro-0123456789abcdef" } as const;
const HOUR_MS = 3_600_000;

/** The alarms of `orders/` throw until `repair`. `games/` has no handler, so its alarms stay due. */
export class TroubledShop {
  /** The keys whose alarms have succeeded. */
  readonly charged = new Set<string>();
  #bank: "down" | "up" = "down";
  #node!: Hedgerow;

  static async start(access: "open" | "tokens" = "open"): Promise<TroubledShop> {
    const shop = new TroubledShop();
    const folder = await temporaryFolder();
    const tokenFile = join(folder, "tokens");
    await writeFile(tokenFile, `rw ${ALARM_TOKENS.rw}\nro ${ALARM_TOKENS.ro}\n`, { mode: 0o600 });
    const orders = keyState({
      initial: { isPaid: false },
      onMessage: () => {},
      onAlarm(order, { key }) {
        if (shop.#bank === "down") throw new Error(DECLINED);
        order.isPaid = true;
        shop.charged.add(key);
      },
    });
    shop.#node = await start({
      ...STALL_PROOF,
      store: `sqlite:${join(folder, "hedgerow.db")}`,
      address: "127.0.0.1:0",
      http: { listen: "127.0.0.1:0", ...(access === "tokens" && { tokenFile }) },
      shards: 7,
      statePrefixes: ["games/"],
      keyStates: { "orders/": orders },
      logger: silentLogger,
    });
    await until("the node leads", () => shop.node.isLeader);
    return shop;
  }

  get node(): Hedgerow {
    return this.#node;
  }

  get url(): string {
    return this.#node.httpUrl ?? "";
  }

  repair(): void {
    this.#bank = "up";
  }

  /** Stores a state with this alarm. */
  async store(key: string, alarm: StoredAlarm): Promise<void> {
    const state = { key, value: "{}" };
    await this.node.transaction({
      put: [state, { key: ALARM_ROWS + key, value: JSON.stringify(alarm) }],
    });
  }

  /** Ten attempts take minutes. So this stores an alarm with nine, and waits until the handler has failed the last. */
  async fail(key: string): Promise<void> {
    await this.store(key, { at: Date.now(), attempts: 9 });
    const hasFailed = async () =>
      (await this.node.getEntry(ALARM_ROWS + key))?.value.includes(DECLINED);
    await until(`the alarm of ${key} has failed`, hasFailed, 60_000);
  }

  /** Makes `orders/1` failed, `orders/2` pending, and `games/7` late. */
  async addOneOfEach(): Promise<void> {
    await this.store("orders/2", { at: Date.now() + HOUR_MS });
    await this.store("games/7", { at: Date.now() - HOUR_MS });
    await this.fail("orders/1");
  }
}
