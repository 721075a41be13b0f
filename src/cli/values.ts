import { parseTtl } from "../api/checks/keys.ts";
import type { SharderOptions } from "../api/members.ts";
import { TrustedProxies } from "../http/access/trusted-proxies.ts";
import { erasing, orNothing, readable, readableUrl } from "../node/options/setting-kinds.ts";
import { MAX_CONCURRENT_ALARMS } from "../portable/actors/checked-key-state.ts";
import { MAX_STATE_VERSION } from "../portable/actors/state-version.ts";

// Kinds of flag values: the kinds of a node's settings, and kinds that only commands use.

export * from "../node/options/setting-kinds.ts";

/** `NAME=TOKEN`, where the name may contain `=`; null for the empty text. */
export const fence = readable(
  "NAME=TOKEN",
  "give the lock's name, =, and the token that it gave",
  (text) => {
    if (text === "") return null;
    const [, name, token] = /^(.+)=(\d+)$/s.exec(text) ?? [];
    return name === undefined || token === undefined ? undefined : { name, token };
  },
);

/** A number from 1 to `max` for each state prefix. A prefix may contain `=`. */
function numberByPrefix(meaning: string, max: number) {
  return readable(
    "PREFIX=N,...",
    `give each state prefix once, with ${meaning}, as in games/=2`,
    (text): ReadonlyMap<string, number> | undefined => {
      const numbers = new Map<string, number>();
      for (const item of text === "" ? [] : text.split(",")) {
        const [, prefix, digits] = /^(.+)=([1-9]\d*)$/s.exec(item.trim()) ?? [];
        if (prefix === undefined || numbers.has(prefix) || Number(digits) > max) return undefined;
        numbers.set(prefix, Number(digits));
      }
      return numbers;
    },
  );
}

export const stateVersions = numberByPrefix("its version", MAX_STATE_VERSION);

export const alarmLimits = numberByPrefix(
  `a limit from 1 to ${MAX_CONCURRENT_ALARMS}`,
  MAX_CONCURRENT_ALARMS,
);

/** `http://host:port` of each server, without a path; at least one. */
export const serverList = readableUrl(
  "URL,...",
  "give a URL such as http://127.0.0.1:9090, or several joined by commas",
  (text): readonly string[] | undefined => {
    const origins = text.split(",").map((item) => serverOrigin(item.trim()));
    return origins.every((origin) => origin !== null) ? origins : undefined;
  },
);

/** Proxies; null for the empty text. */
export const proxyList = readable(
  "ADDRESS,...",
  "give addresses or networks, as in 10.0.0.0/8,::1",
  (text) => (text === "" ? null : TrustedProxies.of(text.split(",").map((item) => item.trim()))),
);

function serverOrigin(text: string): string | null {
  if (!URL.canParse(text)) return null;
  const url = new URL(text);
  const plain = url.pathname === "/" && url.search === "" && url.hash === "" && url.username === "";
  return plain && (url.protocol === "http:" || url.protocol === "https:") ? url.origin : null;
}

const SHARDERS = ["ring", "rendezvous", "multiprobe", "ringHash", "maglev"] as const;

/** A sharder's algorithm, the ring optionally with its tokens per node; null for the empty text. */
export const sharder = readable(
  "HOW",
  `give ${SHARDERS.join(", ")}, or a ring with its tokens per node, as in ring:128`,
  (text): SharderOptions | null | undefined => {
    if (text === "") return null;
    const [, tokens] = /^ring:([1-9]\d*)$/.exec(text) ?? [];
    if (tokens !== undefined) return { algorithm: "ring", tokens: Number(tokens) };
    const algorithm = SHARDERS.find((name) => name === text);
    return algorithm && { algorithm };
  },
);

/** URL of a service that handles messages; null for the empty text. */
export const callbackUrl = readableUrl(
  "URL",
  "give a URL such as http://127.0.0.1:9000/send, without a user and a fragment",
  (text) => {
    if (text === "") return null;
    if (!URL.canParse(text)) return undefined;
    const url = new URL(text);
    const { protocol, username, password, hash } = url;
    if (protocol !== "http:" && protocol !== "https:") return undefined;
    return username + password + hash === "" ? url : undefined;
  },
);

export const TTL_FIX = "give 1s to 3650d, as in 30s or 24h";

/** A key's lifetime in milliseconds; null for the empty text. */
export const optionalTtl = orNothing(
  erasing(readable("DURATION", TTL_FIX, (text) => parseTtl(text) ?? undefined)),
);

/** RFC 3339, with optional seconds. A time without a zone would depend on the operator's machine. */
const TIME = /^(\d{4}-\d\d-\d\d)T\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d:\d\d)$/;

/** Milliseconds since the epoch. */
export const time = readable(
  "TIME",
  "give a date, a time and its zone, as in 2030-01-31T09:00:00Z",
  parseTime,
);

/** Milliseconds since the epoch; undefined for other text. */
function parseTime(text: string): number | undefined {
  const [, day] = TIME.exec(text) ?? [];
  const ms = Date.parse(text);
  if (day === undefined || Number.isNaN(ms)) return undefined;
  // The runtime reads February 30 as a day in March.
  return new Date(day).toISOString().startsWith(day) ? ms : undefined;
}
