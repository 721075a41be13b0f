import { usageError } from "../../errors.ts";
import type { HedgerowNode } from "../../api/node.ts";
import { type AlarmPolicies, DEFAULT_ALARM_TIMEOUT_MS } from "../../api/step-runner.ts";
import { passiveError } from "../../node/passive.ts";
import { alarmPoliciesOf } from "../../portable/actors/alarm-policies.ts";
import { shellWord } from "../../runtime/printed-command.ts";
import { fetchLimit } from "../../runtime/system.ts";
import type { Callbacks, CallbacksOptions } from "../../sidecar/callbacks.ts";
import { flagName } from "../flag.ts";
import { DEFAULT_CALLBACK_GRACE_MS, type ServeConfig } from "../flags.ts";
import { haveKeysOwners } from "./implied-flags.ts";

/**
 * Handlers that forward messages to the services named by the flags. `node` resolves when the node has started.
 * Throws `invalid_argument`.
 */
export async function openSidecar(
  config: ServeConfig,
  node: Promise<HedgerowNode>,
  {
    runtime,
    logger,
    statePrefixes,
  }: Pick<CallbacksOptions, "runtime" | "logger" | "statePrefixes">,
): Promise<Callbacks> {
  const {
    onSend,
    onBroadcast,
    onKey,
    callbackKeyFile: keyFile,
    callbackKeys: keyLines,
    callbackConcurrency: concurrency,
  } = config;
  for (const [key, url] of Object.entries({ onSend, onBroadcast, onKey })) {
    if (config.passive && url !== null) throw passiveError(flagName(key));
  }
  if (onKey !== null && !haveKeysOwners(config)) {
    const message = `--on-key ${onKey.href}: keys have no owners: give all nodes --shards, such as 251`;
    throw usageError(message);
  }
  if (onKey === null && config.alarmTimeout !== DEFAULT_ALARM_TIMEOUT_MS) {
    const fix = "give --on-key with it, or set the timeout in the attached service";
    throw usageError(`--alarm-timeout limits no alarm: ${fix}`);
  }
  checkPrefixes(config, "stateVersion", "version");
  checkPrefixes(config, "alarmLimit", "limit");
  checkPrefixes(config, "namedAlarm", "alarms");
  if (onSend === null && onBroadcast === null && onKey === null) {
    const fix = "give --on-send, --on-broadcast or --on-key with it";
    if (concurrency !== null) {
      throw usageError(`--callback-concurrency ${concurrency} limits nothing: ${fix}`);
    }
    if (config.callbackGrace !== DEFAULT_CALLBACK_GRACE_MS) {
      throw usageError(`--callback-grace keeps no request open: ${fix}`);
    }
    if (keyLines !== null) throw usageError(`--callback-keys ... signs nothing: ${fix}`);
    if (keyFile === null) return { handlers: {}, close() {} };
    const message = `--callback-key-file ${keyFile} signs nothing: ${fix}`;
    throw usageError(message);
  }
  const { openCallbacks } = await import("../../sidecar/callbacks.ts");
  const { labelOf } = await import("../../node/find-cluster.ts");
  const label = labelOf({ ...config, lockName: config.lockName.trim() });
  const nodeHeaders = async () => {
    const { address, token } = await node;
    return { label, node: address, token: token ?? "" };
  };
  return openCallbacks({
    onSend,
    onBroadcast,
    onKey,
    keyFile,
    keyLines,
    nodeHeaders,
    statePrefixes,
    runtime,
    logger,
    concurrency,
    alarmTimeoutMs: config.alarmTimeout,
    alarmLimits: config.alarmLimit,
    namedAlarms: namedAlarmsOf(config),
    stateVersions: config.stateVersion,
    graceMs: config.callbackGrace,
    fetchLimit: fetchLimit(),
    maxReplyBytes: config.maxMessage,
  });
}

/** Throws `invalid_argument`. */
function namedAlarmsOf({
  namedAlarm,
  alarmTimeout,
}: ServeConfig): Map<string, AlarmPolicies | undefined> {
  return new Map(
    Array.from(namedAlarm, ([prefix, alarms]) => {
      const declared = alarms.map((alarm) => ({ timeoutMs: Math.ceil(alarmTimeout), ...alarm }));
      return [prefix, alarmPoliciesOf(`--named-alarm ${prefix}`, declared)];
    }),
  );
}

/** Throws `invalid_argument` if the flag names a prefix whose steps do not go to `--on-key`. */
function checkPrefixes(
  config: ServeConfig,
  flag: "stateVersion" | "alarmLimit" | "namedAlarm",
  setting: string,
): void {
  for (const prefix of config[flag].keys()) {
    if (config.onKey !== null && config.statePrefix.includes(prefix)) continue;
    const fix = `give --on-key and --state-prefix ${shellWord(prefix)} with it, or set the ${setting} in the attached service`;
    throw usageError(`${flagName(flag)} has no effect: ${fix}`);
  }
}
