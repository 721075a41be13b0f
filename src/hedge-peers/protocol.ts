import { usageError } from "../errors.ts";
import { isAddress } from "../runtime/hosts.ts";
import { decodeUtf8 } from "../runtime/utf8.ts";

// The lines of hedge's protocol, without their line feed. DESIGN.md lists them.

export const ACK = "ACK";
/** Response to `LDR` and `PUT` of a node that does not lead. */
export const NOT_LEADING = "";
/** Texts of hedge's own errors. */
export const NO_LEADER = "hedge: no leader available";
export const NO_HANDLER = "hedge: no message handler";

/** A leader check that distinguishes Go nodes from Hedgerow nodes. A Go node ignores the argument. */
export const IDENTIFY = "LDR hedgerow";
/** Response of a Hedgerow node to IDENTIFY. */
export const IS_HEDGEROW = "hedgerow";

export const COMMAND_BYTES = 3;
const COMMANDS = ["LDR", "PUT", "SND", "HEY", "MEM", "ALL", "SEM", "SEA", "SER"];

/** Maximum addresses in a member list. */
export const MAX_MEMBERS = 1_024;
/** A DNS name, a colon and a port. */
const MAX_ADDRESS_LENGTH = 259;

export type HedgeRequest =
  | { readonly kind: "checkLeader" | "identify" | "ping" }
  | { readonly kind: "heartbeat"; readonly member: string }
  | { readonly kind: "members"; readonly members: readonly string[] }
  | { readonly kind: "send" | "broadcast"; readonly data: Uint8Array }
  | {
      readonly kind: "put";
      readonly key: string;
      readonly value: string;
      readonly noAppend: boolean;
    }
  | { readonly kind: "create"; readonly semaphore: string; readonly limit: number }
  | { readonly kind: "acquire" | "release"; readonly semaphore: string; readonly caller: string };

/** Whether a connection that begins with these COMMAND_BYTES speaks hedge's protocol. */
export function isCommand(start: string): boolean {
  return COMMANDS.includes(start);
}

/** Parses a request. Returns null for an unknown command. Throws `invalid_argument` for invalid arguments. */
export function parseRequest(line: string): HedgeRequest | null {
  if (line.startsWith("LDR")) return { kind: line === IDENTIFY ? "identify" : "checkLeader" };
  if (line === "HEY") return { kind: "ping" };
  const [command, first, second = ""] = line.split(" ", 3);
  if (first === undefined) return null;
  switch (command) {
    case "HEY":
      return { kind: "heartbeat", member: checkAddress(first) };
    case "MEM":
      return { kind: "members", members: decodeMembers(first) };
    case "SND":
      return { kind: "send", data: decode(first) };
    case "ALL":
      return { kind: "broadcast", data: decode(first) };
    case "PUT":
      return { kind: "put", ...decodeEntry(first), noAppend: second === "noappend" };
    case "SEM":
      return { kind: "create", semaphore: decodeName(first), limit: parseLimit(second) };
    case "SEA":
      return { kind: "acquire", semaphore: decodeName(first), caller: checkAddress(second) };
    case "SER":
      return { kind: "release", semaphore: decodeName(first), caller: checkAddress(second) };
    default:
      return null;
  }
}

/**
 * The line that reports an error to the caller of a command; null: close the connection instead. A Go node would read
 * any response to its heartbeat as the member list.
 */
export function errorLine(command: string, message: string, mayRetry = false): string | null {
  if (command === "SND" || command === "ALL") return encode(message);
  if (command === "SEA") return `${ACK} ${encode(`${mayRetry ? 1 : 0}:${message}`)}`;
  return ["PUT", "SEM", "SER"].includes(command) ? `${ACK} ${encode(message)}` : null;
}

/** Maximum length of a line that carries this number of bytes. */
export function lineBytesFor(bytes: number): number {
  return Math.ceil(bytes / 3) * 4 + "PUT  noappend".length;
}

export function encode(data: Uint8Array | string): string {
  return (typeof data === "string" ? Buffer.from(data) : data).toBase64();
}

/** Throws `invalid_argument` unless the text is base64. */
export function decode(text: string): Uint8Array {
  try {
    return Uint8Array.fromBase64(text);
  } catch {
    throw usageError("the payload is not base64: encode it");
  }
}

export function decodeText(text: string): string {
  return decodeUtf8(decode(text));
}

export function encodeMembers(addresses: Iterable<string>): string {
  const sorted = [...addresses].sort();
  return encode(JSON.stringify(Object.fromEntries(sorted.map((address) => [address, {}]))));
}

/** The addresses of a member list, without invalid addresses. Throws `invalid_argument`. */
export function decodeMembers(text: string): string[] {
  const addresses = Object.keys(decodeObject(text));
  if (addresses.length <= MAX_MEMBERS) return addresses.filter(isCallable);
  throw usageError(`the list has over ${MAX_MEMBERS} members: run fewer nodes`);
}

function decodeEntry(text: string): { key: string; value: string } {
  const { key, value = "" } = decodeObject(text);
  if (typeof key === "string" && typeof value === "string") return { key, value };
  throw usageError('the payload is not an entry: give { "key": TEXT, "value": TEXT }');
}

function decodeObject(text: string): Record<string, unknown> {
  const json = decodeText(text);
  try {
    if (json.startsWith("{")) return JSON.parse(json) as Record<string, unknown>;
  } catch {
    // reported below, without the payload's text
  }
  throw usageError("the payload is not a JSON object: give one");
}

/** Lines are read as Latin-1, but names are UTF-8. */
function decodeName(text: string): string {
  return Buffer.from(text, "latin1").toString();
}

function parseLimit(text: string): number {
  if (/^\d{1,10}$/.test(text)) return Number(text);
  throw usageError("the limit is not a whole number: give one");
}

function checkAddress(text: string): string {
  if (isCallable(text)) return text;
  throw usageError("the caller's name is not an address: give host:port");
}

function isCallable(text: string): boolean {
  return text.length <= MAX_ADDRESS_LENGTH && isAddress(text);
}
