import type { NodeReport } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { parseTokenList, parseTokens, scopeWarnings } from "../../http/access/tokens.ts";
import { failed, type Finding, passed } from "../../observe/finding.ts";
import { readSecretFile } from "../../runtime/secret-file.ts";
import type { ServeConfig } from "../flags.ts";

/** Fails for a token file that is invalid. */
export function checkTokens(nodes: readonly NodeReport[]): Finding[] {
  const invalid = nodes.filter(({ condition }) => Boolean(condition?.tokenProblem));
  const byProblem = Map.groupBy(invalid, ({ condition }) => condition?.tokenProblem ?? "");
  return [...byProblem].map(([problem, group]) =>
    failed("tokens", `the token file is invalid at ${firstOf(group)}`, problem),
  );
}

/** Warns of rights without an effect among the tokens of the local node's settings. */
export async function checkScopes({
  clientTokenFile: path,
  clientTokens: list,
}: Pick<ServeConfig, "clientTokenFile" | "clientTokens">): Promise<Finding[]> {
  try {
    const listed = [
      ...(path === null
        ? []
        : parseTokens((await readSecretFile("--client-token-file", path)).text, path)),
      ...(list === null ? [] : parseTokenList(list, "--client-tokens")),
    ];
    return scopeWarnings(listed).map((warning) => passed("tokens", `warning: ${warning}`));
  } catch {
    return []; // `checkTokens` has the node's own report of an invalid file
  }
}

function firstOf([first, ...others]: readonly NodeReport[]): string {
  return `${first?.address}${others.length === 0 ? "" : ` and ${others.length} more`}`;
}
