import { HedgerowError, usageError } from "../../errors.ts";
import { revocationOf } from "../../claims/admin/claim-info.ts";
import type { Revoked } from "../../claims/admin/cluster-claims.ts";
import { oneLine } from "../../observe/format.ts";
import { type HedgerowClient, withClient } from "../client.ts";
import { command } from "../command.ts";
import { CLIENT_FLAGS, typedFlags, values } from "../flags.ts";
import { printJson } from "../output.ts";

export default command({
  operands: { NAME: "name of the lock, or with --owner of the semaphore" },
  flags: {
    ...typedFlags("Revoke", {
      owner: {
        ...values.anyText("OWNER"),
        verbatim: true,
        help: 'revoke a permit of the semaphore NAME: the permit whose HOLDER in "hedgerow locks" is OWNER',
      },
      token: {
        ...values.anyText("TOKEN"),
        isCondition: true,
        help: 'revoke the lock only if its holder still has this TOKEN, as "hedgerow locks" prints it; default: revoke it from any holder',
      },
    }),
    ...CLIENT_FLAGS,
  },
  async run(context, { owner, token, ...config }, [name = ""]) {
    if (owner !== "" && token !== "") {
      throw usageError("--token is for a lock, --owner for a permit: give one of them");
    }
    const revoked = await withClient<Revoked>(context, config, (client) =>
      owner === "" ? revokeLock(client, name, token) : client.revokePermit({ name, owner }),
    );
    const revocation = revocationOf(revoked);
    if (config.json) return printJson(context.stdout, revocation);
    const { holder, freeInMs } = revocation;
    const what = owner === "" ? `lock ${name}` : `permit of ${name}`;
    const former = holder.owner ?? holder.label ?? "its holder";
    const next = `the next holder can begin in ${(freeInMs / 1e3).toFixed(1)} s`;
    context.stdout.write(
      `${oneLine(`revoked ${what} from ${former} at ${holder.node}`)}: ${next}\n`,
    );
  },
});

/** Names the missing flag if the name is a semaphore's. */
async function revokeLock(client: HedgerowClient, name: string, token: string) {
  try {
    return await client.revokeLock({ name, token });
  } catch (error) {
    if (!HedgerowError.is(error, "not_found")) throw error;
    // Without a list, as without a leader, the first error is the better one.
    const claims = await client.claims({ name }, { timeoutMs: 1_000 }).catch(() => null);
    if (claims === null || claims.semaphores.length === 0) throw error;
    throw usageError(`${JSON.stringify(name)} is a semaphore: name a permit with --owner`);
  }
}
