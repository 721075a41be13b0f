import type { MessageInitShape } from "@bufbuild/protobuf";
import { SILENT_FIX } from "../../actors/admin/step-problems.ts";
import { HedgerowError } from "../../errors.ts";
import type { StatusRequestSchema, StatusResponse } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { parseTokenList } from "../../http/access/tokens.ts";
import { failed, failedBy, type Finding, passed } from "../../observe/finding.ts";
import { OpenServers, type ServerChoice } from "../client.ts";
import type { CliContext } from "../context.ts";
import { type Config, isTyped } from "../flag.ts";
import type { SERVER_FLAGS, ServeConfig } from "../flags.ts";
import { isOnlyListener, listenerUrl } from "../local-listener.ts";

type NodeFlags = Config<typeof SERVER_FLAGS> &
  Pick<ServeConfig, "httpAddr" | "clientTokenFile" | "clientTokens" | "clientTlsCert">;

/** The node that `doctor` asks: that of `--server`, or else the one at `--http-addr`. Flags have priority over variables. */
export class AskedNode {
  /** Whether it is the node at `--http-addr`, which shares this machine's ports, files and network. */
  readonly isLocal: boolean;
  /** After a response, it has only the server that responded. */
  choice: ServerChoice;
  /** Whether the user has named the node, and so expects it to run. */
  readonly #isNamed: boolean;
  #failure: HedgerowError | null = null;

  constructor(
    private readonly context: CliContext,
    private readonly flags: NodeFlags,
  ) {
    const { argv, environment } = context;
    const localUrl = listenerUrl(flags.httpAddr, flags.clientTlsCert !== null);
    this.#isNamed =
      isTyped(argv, "server") ||
      (environment.HEDGEROW_SERVER !== undefined && !isTyped(argv, "httpAddr"));
    const server = this.#isNamed ? flags.server : [localUrl];
    this.isLocal = isOnlyListener(server, localUrl);
    // `insecure`, since the certificate has the node's public name, not this machine's address.
    const insecure = this.isLocal && !isTyped(argv, "ca");
    this.choice = { server, ca: flags.ca, insecure, ...this.#chooseToken() };
  }

  /** Whether the node runs, but waits for its database. Only then does it refuse `Status` with a retry delay. */
  get isWaiting(): boolean {
    return this.#failure?.code === "unavailable" && this.#failure.retryDelayMs !== undefined;
  }

  /** Whether the last server has neither responded nor refused the connection, as a paused node. */
  get isSilent(): boolean {
    return this.#failure?.code === "timeout";
  }

  /** Returns null if no server responds with a status. Throws `unauthenticated`. */
  async readStatus(
    timeoutMs: number,
    request: MessageInitShape<typeof StatusRequestSchema> = {},
  ): Promise<StatusResponse | null> {
    await using servers = await OpenServers.open(this.context, this.choice);
    for (const url of servers.urls) {
      try {
        const client = servers.client({ addresses: url, retries: 0 });
        const status = await client.status(request, { timeoutMs, signal: this.context.stop });
        this.choice = { ...this.choice, server: [url] };
        this.#failure = null;
        return status;
      } catch (error) {
        if (HedgerowError.is(error, "unauthenticated")) throw this.#tokenError(error);
        this.#failure = HedgerowError.from(error);
      }
    }
    return null;
  }

  /** Explains a failed `readStatus`. An absent local node is only a warning, since `doctor` also runs before the first start. */
  checkResponse(): Finding[] {
    const failure = this.#failure;
    if (failure === null) return [];
    if (this.isWaiting) return [failedBy("nodes", failure)];
    if (this.isSilent) {
      const problem = `no node was checked, since the node at ${this.choice.server.at(-1)} is silent`;
      const other = this.isLocal
        ? "if another program has that port, choose another --http-addr"
        : "if no node has that address, check --server or HEDGEROW_SERVER";
      return [failed("nodes", problem, `${SILENT_FIX}; ${other}`)];
    }
    if (this.#isNamed)
      return [
        failed(
          "nodes",
          `no node was checked (${failure.message})`,
          "check --server or HEDGEROW_SERVER",
        ),
      ];
    const problem = `no node was checked, since none answers on ${this.flags.httpAddr}`;
    const fix = "if a cluster runs, give the --http-addr of a node on this machine";
    return [passed("nodes", `warning: ${problem}: ${fix}`)];
  }

  /** As in other commands, except that the node's own tokens can also come from flags. */
  #chooseToken(): Pick<ServerChoice, "tokenFile" | "token"> {
    const { argv } = this.context;
    const { tokenFile, clientTokenFile, clientTokens } = this.flags;
    const isOwnTyped = isTyped(argv, "clientTokenFile") || isTyped(argv, "clientTokens");
    if (isTyped(argv, "tokenFile") || !(this.isLocal || isOwnTyped)) return { tokenFile };
    const all = clientTokens === null ? [] : parseTokenList(clientTokens, "--client-tokens");
    const listed = all.find(({ permission }) => typeof permission === "string") ?? all[0];
    if (listed !== undefined) return { tokenFile: clientTokenFile, token: listed.token };
    return { tokenFile: clientTokenFile ?? tokenFile };
  }

  #tokenError(cause: HedgerowError): HedgerowError {
    const { token, tokenFile } = this.choice;
    const isSent = Boolean(token ?? tokenFile ?? this.context.environment.HEDGEROW_TOKEN);
    // The node's error then says why it refuses the token.
    if (isSent) return cause;
    const message = this.isLocal
      ? `the node on ${this.flags.httpAddr} asks for a token: give its --client-token-file, or set HEDGEROW_TOKEN`
      : "the node of --server asks for a token: give --token-file, or set HEDGEROW_TOKEN";
    return new HedgerowError(cause.code, message, { cause });
  }
}
