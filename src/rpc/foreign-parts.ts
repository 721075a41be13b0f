import type { HedgerowError } from "../errors.ts";

/** The parts of a node's messages that name the cluster's state prefixes. */
const STATE_PREFIXES =
  / \(the cluster has "[^"\s]+"(?:, "[^"\s]+")*\)|, only for "[^"\s]+"(?: and \d+ more)?/g;

/**
 * The parts of an error's message that a token with a scope must not see. A handler's failure is only a text, and may quote
 * an error that the handler has got for a call of its own.
 */
export function foreignPartsOf({ code, message, facts }: HedgerowError): string[] {
  const quoted = code === "handler_failed" ? (message.match(STATE_PREFIXES) ?? []) : [];
  return [...(facts?.foreignParts ?? []), ...quoted];
}

/** The message that a token with a scope may see. */
export function withoutForeignParts(error: HedgerowError): string {
  return foreignPartsOf(error).reduce((rest, part) => rest.replaceAll(part, ""), error.message);
}
