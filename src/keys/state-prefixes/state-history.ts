import { LogService } from "../../gen/hedgerow/v1/log_pb.ts";
import { type PeerRoute, serve } from "../../rpc/port.ts";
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

export interface StateHistoryOptions extends PrefixAnnouncerOptions {
  readonly settings: SettingStore;
  readonly lockName: string;
}

/**
 * The times for which state prefixes keep the replaced versions of their states. No node caches the setting for a
 * deletion: the leader reads it each time, so a longer time holds as soon as it is stored.
 */
export class StateHistory {
  /** A node of 0.11.0 asks each member before it stores a longer time. */
  readonly routes: readonly PeerRoute[] = [serve(confirmStateHistory, async () => ({}))];

  constructor(private readonly options: StateHistoryOptions) {}

  /** Reads the setting. Throws the store's errors. */
  async read(call: CallOptions = {}): Promise<HistoryTimes> {
    const { settings, lockName } = this.options;
    return parseHistorySetting(await settings.read(historySettingName(lockName), call));
  }

  /** Stores a prefix's time. Throws `invalid_argument`, `too_large` and the store's errors. */
  async set(prefix: string, ms: number, call: CallOptions = {}): Promise<void> {
    const { settings, lockName } = this.options;
    checkHistoryMs(ms);
    const name = historySettingName(lockName);
    for (let text = await settings.read(name, call); ;) {
      const times = new Map(parseHistorySetting(text));
      if ((times.get(prefix) ?? MIN_KEEP_MS) === ms) return;
      if (ms === MIN_KEEP_MS) times.delete(prefix);
      else times.set(prefix, ms);
      text = await settings.change(name, text, formatHistorySetting(times), call);
    }
  }
}
