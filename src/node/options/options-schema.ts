import * as z from "zod/mini";
import type { Actors } from "../../api/actors.ts";
import { MAX_ACTIVITY_GRACE_MS } from "../../portable/actors/activity-limits.ts";
import type { KeyStates } from "../../api/key-states.ts";
import type { HedgerowNode } from "../../api/node.ts";
import { messageOf } from "../../errors.ts";
import { stderrLogger } from "../../observe/format.ts";
import type { Logger } from "../../observe/logger.ts";
import { ProcessNetwork } from "../../peers/memory-network.ts";
import { readSetting, type Setting } from "./setting.ts";
import { type OptionValues, SETTINGS } from "./settings.ts";
import type { HostPort } from "../../router/application.ts";
import { DEFAULT_KEY_SOURCES, headerOrQuery, parseKeySources } from "../../router/key-source.ts";
import { isLoopback, isWildcard } from "../../runtime/hosts.ts";
import { settingText } from "../../runtime/text.ts";
import { splitAddress } from "../address.ts";
import type { Route } from "../config.ts";
import * as kinds from "./setting-kinds.ts";
import type { HedgerowOptions } from "./options.ts";

// Checks of the options that are also flags. They come from the table of settings.

/** Schemas of the library's options, with the checks and defaults of the settings table. */
const OPTION_SCHEMAS = Object.fromEntries(
  Object.values<Setting<unknown>>(SETTINGS).flatMap((setting) =>
    setting.option === undefined ? [] : [[setting.option, schemaOf(setting)]],
  ),
) as unknown as { readonly [O in keyof OptionValues]: z.ZodMiniType<OptionValues[O]> };

/** Units of the numbers that programs pass, by placeholder. */
const UNITS: Readonly<Record<string, string>> = { DURATION: "ms", N: "", SIZE: "" };

type SettingKind<T> = Omit<Setting<T>, "help" | "section">;

/** Reads an option as if it were typed as a flag. */
function schemaOf<T>(setting: SettingKind<T>) {
  const read = z.transform((given: unknown, context): T => {
    const text = textOf(setting, given);
    const found =
      text === null ? { problem: `give ${wanted(setting)}` } : readSetting(setting, text);
    if ("value" in found) return found.value;
    context.issues.push({ code: "custom", message: found.problem, input: given });
    return z.NEVER;
  });
  return z.pipe(z.optional(z.unknown()), read);
}

/** The text of an option's value; null if the value has the wrong type. */
function textOf({ value = "", fallback }: SettingKind<unknown>, given: unknown): string | null {
  if (given === undefined) return fallback;
  if (value === "") return typeof given === "boolean" ? `${given}` : null;
  if (typeof given === "string") return given;
  if (typeof given === "number" && value in UNITS) return `${given}${UNITS[value]}`;
  const isList = value.endsWith(",...") && Array.isArray(given);
  return isList && given.every((item) => typeof item === "string") ? given.join(",") : null;
}

function wanted({ value = "" }: SettingKind<unknown>): string {
  if (value === "") return "true or false";
  if (value.endsWith(",...")) return "an array of strings";
  return value in UNITS ? "a number" : "a string";
}

// Checks of the options that are not flags. Every message names the valid values.

/** Text that `parse` reads. The message of its error names the fix. */
function parsedText<T>(parse: (given: string) => T) {
  return z.pipe(
    z.string(),
    z.transform((given: string, context): T => {
      try {
        return parse(given);
      } catch (error) {
        context.issues.push({ code: "custom", message: messageOf(error), input: given });
        return z.NEVER;
      }
    }),
  );
}

/** `host:port` or a URL. The host is optional. */
const hostPort = parsedText((given) => splitAddress(given.trim().replace(/^http:\/\/|\/$/g, "")));

/** Milliseconds, or the text of a duration. */
const durationAsText = z.pipe(
  z.union([z.number(), z.string()], "give milliseconds, or text such as 30s"),
  z.transform((given: number | string) => (typeof given === "number" ? `${given}ms` : given)),
);

const givenRoute = z
  .strictObject({
    listen: hostPort,
    to: hostPort,
    key: z.optional(parsedText(parseKeySources)),
    header: z.optional(parsedText((name) => [headerOrQuery(name)])),
    health: z.optional(z.pipe(z.string(), kinds.requestPath.schema)),
    drain: z.optional(z.pipe(durationAsText, kinds.duration(0).schema)),
  })
  .check(
    z.refine(({ to }) => to.port !== 0, "to (--route-to) has port 0: give your service's port"),
    z.refine(
      ({ listen, to }) => !isServedBy(to, listen),
      "listen (--route) and to (--route-to) are one address: give your service a port of its own",
    ),
    z.refine(
      ({ key, header }) => key === undefined || header === undefined,
      "key (--route-key) and header (--route-header) both name the key: give one, as in the key header:NAME,cookie:NAME",
    ),
  );

const routeSchema = z.pipe(
  givenRoute,
  z.transform(({ key, header, drain, ...rest }: z.output<typeof givenRoute>): Route => ({
    ...rest,
    drainMs: drain,
    keySources: key ?? header ?? DEFAULT_KEY_SOURCES,
  })),
);

/** Whether connections to the address reach this listener. */
function isServedBy(to: HostPort, listener: HostPort): boolean {
  if (to.port !== listener.port) return false;
  const isOnAll = listener.host === "" || isWildcard(listener.host);
  const hosts = [to, listener].map(({ host }) =>
    host === "" || host === "localhost" ? "127.0.0.1" : host,
  );
  return hosts[0] === hosts[1] || (isOnAll && isLoopback(hosts[0] as string));
}

/** A path, URL or address, without surrounding white space and quotes. */
const trimmedText = z.string().check(z.overwrite(settingText));

const givenHttp = z
  .strictObject(
    {
      listen: z.pipe(
        z.string("give host:port").check(z.overwrite(settingText)),
        kinds.listenAddress.schema,
      ),
      tokenFile: schemaOf({ ...kinds.optionalPath, fallback: "" }),
      tokens: schemaOf({ ...kinds.optionalSecret("TEXT"), fallback: "" }),
      open: z._default(z.boolean(), false),
      hosts: schemaOf({ ...kinds.hostList, fallback: "" }),
      corsOrigins: schemaOf({ ...kinds.originList, fallback: "" }),
      trustedProxies: z.optional(z.array(z.string())),
      shutdownDelayMs: z.optional(z.number().check(z.minimum(0), z.maximum(86_400_000))),
      tls: z.optional(z.strictObject({ cert: trimmedText, key: trimmedText })),
    },
    {
      error: ({ code }) => (code === "invalid_type" ? "give host:port, or { listen }" : undefined),
    },
  )
  .check(
    z.refine(
      ({ listen, tokenFile, tokens, open }) =>
        open || tokenFile !== null || tokens !== null || isLoopback(splitAddress(listen).host),
      "other machines can reach this address: give { listen, tokenFile }, listen on 127.0.0.1, or let anyone read and write with { listen, open: true }",
    ),
    z.refine(
      ({ tokenFile, open }) => !open || tokenFile === null,
      "open: true admits clients without a token: leave out open or tokenFile",
    ),
    z.refine(
      ({ tokens, open }) => !open || tokens === null,
      "open: true admits clients without a token: leave out open or tokens",
    ),
  );

const httpSchema = z.pipe(
  z.transform((given: unknown) => (typeof given === "string" ? { listen: given } : given)),
  givenHttp,
);

function isLogger(given: unknown): given is Logger {
  return ["debug", "info", "warn", "error"].every(
    (level) => typeof Reflect.get(Object(given), level) === "function",
  );
}

const profileSchema = z.enum(["fast", "lan", "wan"]);
const milliseconds = z.optional(z.number().check(z.minimum(10), z.maximum(86_400_000)));
const optionalNumber = (min: number, max: number) =>
  z.optional(z.number().check(z.minimum(min), z.maximum(max)));
const optionalCount = (min: number, max: number) =>
  z.optional(z.int().check(z.minimum(min), z.maximum(max)));
export const gossipSchema = z.strictObject({
  profile: z.optional(profileSchema),
  probeIntervalMs: milliseconds,
  probeTimeoutMs: milliseconds,
  indirectProbes: optionalCount(0, 16),
  gossipIntervalMs: milliseconds,
  gossipFanout: optionalCount(1, 16),
  suspicionFactor: optionalNumber(1, 100),
  suspicionMaxFactor: optionalNumber(1, 100),
  confirmations: optionalCount(0, 15),
  retransmitFactor: optionalCount(1, 100),
  maxHealthScore: optionalCount(0, 100),
  tombstoneMs: milliseconds,
  syncIntervalMs: milliseconds,
});

const whole = z.optional(z.int());
const algorithm = z.enum(["ring", "rendezvous", "multiprobe", "ringHash", "maglev"]);
/** A sharding algorithm with its options. The algorithm itself checks the numbers. */
const sharderSchema = z.union(
  [
    algorithm,
    z.discriminatedUnion("algorithm", [
      z.strictObject({ algorithm: z.literal("ring"), tokens: whole }),
      z.strictObject({ algorithm: z.literal("rendezvous") }),
      z.strictObject({ algorithm: z.literal("multiprobe") }),
      z.strictObject({ algorithm: z.literal("ringHash"), minRingSize: whole, maxRingSize: whole }),
      z.strictObject({ algorithm: z.literal("maglev"), tableSize: whole }),
    ]),
  ],
  {
    error:
      "give ring, rendezvous, multiprobe, ringHash or maglev, or { algorithm } with its options",
  },
);

const loggerSchema = z.custom<Logger>(isLogger, {
  error: "must have debug, info, warn and error, all functions",
});

const tlsSchema = z.union([
  z.enum(["auto", "none"]),
  z.strictObject({ cert: trimmedText, key: trimmedText, ca: trimmedText }),
]);

export const optionsSchema = z.strictObject({
  ...OPTION_SCHEMAS,
  statePrefixes: z._default(kinds.statePrefixArray, []), // as text, a comma would split a prefix
  storePassword: handler<"storePassword">(),
  listen: z._default(z.boolean(), true),
  network: z.optional(
    z.custom<ProcessNetwork>((given) => given instanceof ProcessNetwork, {
      error: "give the result of memoryNetwork()",
    }),
  ),
  gossip: z._default(z.union([profileSchema, gossipSchema]), "fast"),
  state: z._default(z.enum(["viewer", "participant"]), "participant"),
  http: z.optional(httpSchema),
  passive: z._default(z.boolean(), false),
  route: z.optional(routeSchema),
  sharder: z.optional(sharderSchema),
  tls: z.optional(tlsSchema),
  logger: z._default(loggerSchema, stderrLogger),
  onSend: handler<"onSend">(),
  onBroadcast: handler<"onBroadcast">(),
  onKey: handler<"onKey">(),
  keyStates: z.optional(z.custom<KeyStates<HedgerowNode>>()), // see `statePrefixesOf` in check-options.ts
  actors: z.optional(z.custom<Actors>()),
  activityGraceMs: z.optional(z.number().check(z.minimum(0), z.maximum(MAX_ACTIVITY_GRACE_MS))),
  onStream: handler<"onStream">(),
  onStreamBroadcast: handler<"onStreamBroadcast">(),
  onLeaderChange: handler<"onLeaderChange">(),
  onMembersChanged: handler<"onMembersChanged">(),
  onEphemeralLost: handler<"onEphemeralLost">(),
  onFatal: handler<"onFatal">(),
} satisfies Record<keyof HedgerowOptions, z.ZodMiniType>);

function handler<Name extends keyof HedgerowOptions>() {
  const isFunction = (given: unknown) => typeof given === "function";
  const error = "must be a function";
  return z.optional(z.custom<NonNullable<HedgerowOptions[Name]>>(isFunction, { error }));
}

export type GivenOptions = z.infer<typeof optionsSchema>;
