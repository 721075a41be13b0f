// The node of one side of a stream, for the cases of several topics. That side has the id "s".
import type { Call, Fields, Response, Step, Success } from "../case.ts";
import { DONE } from "./responses.ts";

export const ACCEPTED: Success = { message: { accepted: true } };
export const CLOSED: Success = { message: { closed: true } };
export const OPENED: Success = { message: { stream: "s", maxMessageBytes: 2_000_000 } };
export const CLOSE = { request: "CloseStream", with: { stream: "s" }, respond: DONE } as const;

/** A response of `ReadStream` with these words. */
export function messages(words: string, fields: Fields = {}): Success {
  return { message: { parts: words === "" ? [] : [{ messages: words }], ...fields } };
}

export const END: Fields = { end: true };

export function failed(code: string): Fields {
  return { end: true, failure: { code, message: `the stream has failed with ${code}` } };
}

/** An open read is named "read". The sequence 0 only keeps the stream alive. */
export function read(sequence: number, respond: Response = "nothing") {
  const fields = { stream: "s", sequence: sequence ? String(sequence) : null };
  return { request: "ReadStream", with: fields, as: "read", respond } as const;
}

/** An open write is named "write". */
export function write(sequence: number, words: string, respond: Response = ACCEPTED, end?: true) {
  const fields = { stream: "s", sequence: String(sequence), messages: words, end: end ?? null };
  return { request: "WriteStream", with: fields, as: "write", respond } as const;
}

type SendingOptions = Partial<Omit<Extract<Call, { call: "streamToLeader" }>, "call">>;

/** The program opens a stream to the leader. */
export function sending(script: string, options: SendingOptions = {}): Step[] {
  return [
    { call: "streamToLeader", script, ...options },
    { request: "OpenStream", with: { members: null }, respond: OPENED },
  ];
}
