import { HedgerowError } from "../../errors.ts";
import { LogService } from "../../gen/hedgerow/v1/log_pb.ts";
import { isUnknownMethod } from "../../rpc/errors.ts";
import { type Address, type PeerRoute, serve } from "../../rpc/port.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import type { SettingStore } from "../../store/ports.ts";
import { MIN_KEEP_MS } from "../expiry/timeline.ts";
import {
  checkHistoryMs,
  formatHistorySetting,
  historySettingName,
  type HistoryTimes,
  parseHistorySetting,
} from "./history-setting.ts";
import type { PrefixAnnouncerOptions } from "./prefix-announcer.ts";

const { confirmStateHistory } = LogService.method;

/** Milliseconds for which a member may take to respond. It responds from memory. */
const ASK_TIMEOUT_MS = 2_000;

export interface StateHistoryOptions extends PrefixAnnouncerOptions {
  readonly settings: SettingStore;
  readonly lockName: string;
}

/**
 * The times for which state prefixes keep the replaced versions of their states. No node caches the setting for a
 * deletion: the leader reads it each time, so a longer time holds as soon as it is stored.
 */
export class StateHistory {
  readonly routes: readonly PeerRoute[] = [serve(confirmStateHistory, async () => ({}))];

  constructor(private readonly options: StateHistoryOptions) {}

  /** Reads the setting. Throws the store's errors. */
  async read(call: CallOptions = {}): Promise<HistoryTimes> {
    const { settings, lockName } = this.options;
    return parseHistorySetting(await settings.read(historySettingName(lockName), call));
  }

  /**
   * Stores a prefix's time. Throws `invalid_argument`, `too_large` and the store's errors. A time above the default also
   * throws `not_supported` while a member is older than 0.9.0, and `unavailable` if a member does not respond.
   */
  async set(prefix: string, ms: number, call: CallOptions = {}): Promise<void> {
    const { settings, lockName, members, self } = this.options;
    checkHistoryMs(ms);
    if (ms > MIN_KEEP_MS) {
      const others = members().filter((member) => member !== self);
      await Promise.all(others.map((member) => this.#checkMember(member, call.signal)));
    }
    const name = historySettingName(lockName);
    for (let text = await settings.read(name, call); ;) {
      const times = new Map(parseHistorySetting(text));
      if ((times.get(prefix) ?? MIN_KEEP_MS) === ms) return;
      if (ms === MIN_KEEP_MS) times.delete(prefix);
      else times.set(prefix, ms);
      text = await settings.change(name, text, formatHistorySetting(times), call);
    }
  }

  async #checkMember(member: Address, signal: AbortSignal | undefined): Promise<void> {
    try {
      const call = { timeoutMs: ASK_TIMEOUT_MS, signal };
      await this.options.peers.unary(member, confirmStateHistory, {}, call);
    } catch (cause) {
      signal?.throwIfAborted();
      if (isUnknownMethod(cause)) {
        const problem = `the member ${member} has a release before 0.9.0, and would delete the history as the leader`;
        throw new HedgerowError("not_supported", `${problem}: update all nodes first`);
      }
      const problem = `cannot ask ${member} whether its release keeps the history of states`;
      const fix = "try again when that node responds or has left the cluster";
      throw new HedgerowError("unavailable", `${problem}: ${fix}`, { cause });
    }
  }
}
