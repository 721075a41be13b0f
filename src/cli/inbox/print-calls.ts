import type { HedgerowClient } from "../../client/api.ts";
import type { QueuedCallStatus } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { CliContext } from "../context.ts";
import { printPages } from "../output.ts";
import { CALL_COLUMNS, callCells, callJson } from "./call-output.ts";

type CallPages = AsyncIterable<QueuedCallStatus[]>;
type Selection = { readonly key: string } | { readonly prefix: string; readonly troubled: boolean };

export async function* readCalls(client: HedgerowClient, selection: Selection): CallPages {
  let after = "";
  do {
    const page = await client.listQueuedCalls({ ...selection, after });
    yield page.calls;
    after = page.next;
  } while (after !== "");
}

/** Prints a table, or the remark `none` if there are no calls. */
export function printCalls(context: CliContext, pages: CallPages, none: string): Promise<void> {
  async function* rows() {
    for await (const calls of pages)
      yield calls.map((call) => ({ key: call.key, ...callCells(call) }));
  }
  return printPages(context, rows(), {
    json: false,
    columns: { key: "KEY", ...CALL_COLUMNS },
    none,
  });
}

/** Prints one object with these fields and `calls`. It goes page by page, since a backlog may not fit into memory. */
export async function printCallsJson(
  { stdout }: CliContext,
  pages: CallPages,
  fields: object,
): Promise<void> {
  const write = (text: string) => stdout.writeBytes(new TextEncoder().encode(text));
  const opening = JSON.stringify({ ...fields, calls: [] }).slice(0, -"]}".length);
  let isFirst = true;
  for await (const calls of pages) {
    if (calls.length === 0) continue;
    await write(
      (isFirst ? opening : ",") + calls.map((call) => JSON.stringify(callJson(call))).join(),
    );
    isFirst = false;
  }
  await write(`${isFirst ? opening : ""}]}\n`);
}
