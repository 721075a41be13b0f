import { HedgerowError } from "../../errors.ts";
import type { BroadcastResponse, MemberStatus } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { oneLine } from "../../observe/format.ts";
import { MESSAGE_LIMIT_RANGE } from "../../rpc/limits.ts";
import { withClient } from "../client.ts";
import { command } from "../command.ts";
import type { Output } from "../context.ts";
import { CLIENT_FLAGS, typedFlags, values } from "../flags.ts";
import { MESSAGE_HELP, operandBytes } from "../operand.ts";
import { jsonBytes, printJson, readable } from "../output.ts";

const UNREACHED = 'got no message, since it has stopped or is passive: see "hedgerow members"';

export default command({
  operands: { MESSAGE: MESSAGE_HELP },
  flags: {
    ...typedFlags("Members", {
      skipSelf: { ...values.SWITCH, help: "do not send to the node that this command calls" },
      only: {
        ...values.memberList,
        help: "peer addresses or names of the members to send to; default: all members",
      },
    }),
    ...CLIENT_FLAGS,
  },
  async run(context, config, [message = ""]) {
    const request = {
      data: await operandBytes(context, message, MESSAGE_LIMIT_RANGE.max),
      skipSelf: config.skipSelf,
    };
    return await withClient(context, { ...config, once: true }, async (client) => {
      const status = config.only.length > 0 ? await client.status({}) : null;
      const onlySendTo = config.only.map((wanted) => addressOf(status?.members ?? [], wanted));
      const unreached = new Set(onlySendTo);
      if (config.skipSelf && status !== null) unreached.delete(status.node);
      let failed = 0;
      for await (const reply of client.broadcast({ ...request, onlySendTo })) {
        unreached.delete(reply.node);
        if (reply.outcome.case === "error") failed++;
        print(context.stdout, reply, config.json);
      }
      for (const node of unreached)
        print(context.stdout, { node, outcome: { case: "error", value: UNREACHED } }, config.json);
      return failed + unreached.size === 0 ? 0 : 1;
    });
  },
});

/** Throws an error for an unknown member, which a node would ignore. */
function addressOf(members: readonly MemberStatus[], wanted: string): string {
  const member =
    members.find(({ address }) => address === wanted) ??
    members.find(({ name }) => name === wanted);
  if (member !== undefined) return member.address;
  throw new HedgerowError("not_found", `no member ${wanted}: see "hedgerow members"`);
}

function print(
  output: Output,
  { node, outcome }: Pick<BroadcastResponse, "node" | "outcome">,
  json: boolean,
): void {
  if (outcome.case === "error") {
    if (json) printJson(output, { node, error: outcome.value });
    else output.write(`${oneLine(node)}  FAILED: ${oneLine(outcome.value)}\n`);
    return;
  }
  const data = outcome.value ?? new Uint8Array();
  if (json) printJson(output, { node, ...jsonBytes("reply", data) });
  else output.write(`${oneLine(node)}  ${readable(data)}\n`);
}
