import type { StatusResponse } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { withClient } from "../client.ts";
import { command } from "../command.ts";
import { CLIENT_FLAGS } from "../flags.ts";
import { printJson, table } from "../output.ts";

export default command({
  flags: CLIENT_FLAGS,
  async run(context, config) {
    const status = await withClient(context, config, (client) => client.status({}));
    if (config.json) printJson(context.stdout, membersJson(status));
    else context.stdout.write(table(memberRows(status)));
  },
});

/** Empty while no leader is known. */
export type MemberRole = "leader" | "follower" | "passive" | "";

export function roleOf(leader: string, leads: boolean): MemberRole {
  if (leader === "") return "";
  return leads ? "leader" : "follower";
}

/** The heading, and a row per member. */
export function memberRows(status: StatusResponse): string[][] {
  const rows = membersJson(status).map(({ address, name, role, state, incarnation, release }) => [
    address,
    name,
    role,
    state,
    `${incarnation}`,
    release || "-",
  ]);
  return [["ADDRESS", "NAME", "ROLE", "STATE", "INCARNATION", "RELEASE"], ...rows];
}

export function membersJson({ members, leader }: StatusResponse) {
  return members.map(({ address, name, state, incarnation, release, passive }) => ({
    address,
    name,
    role: passive ? "passive" : roleOf(leader, address === leader),
    state,
    // Milliseconds since the epoch, which JSON parsers can represent exactly.
    incarnation: Number(incarnation),
    release,
  }));
}
