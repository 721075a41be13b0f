import { usageError } from "../../errors.ts";
import { prefixesOverlap } from "../../keys/state-prefixes/prefix-checks.ts";
import { postgres } from "../../store/postgres/adapter.ts";
import { readUrl } from "../../store/postgres/connection/url.ts";
import { rolesByPrefix } from "../../store/queue-grants.ts";
import { command } from "../command.ts";
import { isTyped } from "../flag.ts";
import { JSON_FLAG } from "../flags.ts";
import { printJson } from "../output.ts";
import { missingFileHints, mountedLogin } from "./login-file.ts";
import {
  IMAGE_TO_EDIT,
  MANIFEST_FLAGS,
  type LoginFile,
  type ManifestConfig,
  type ManifestFlags,
  SERVICE_TO_EDIT,
  STORE_TO_EDIT,
} from "./options.ts";
import { manifestOf } from "./resources.ts";
import { namesRootCertFile, readRootCert, withoutRootCert } from "./root-cert.ts";

const STORE_HINT =
  "replace PROJECT, INSTANCE and DATABASE in this manifest, or give --store spanner:projects/P/instances/I/databases/D, or for PostgreSQL --store-secret NAME";
const ROOT_CERT_HINT =
  "the pods lack the file that the URL names in sslrootcert: mount it, or give --root-cert FILE";
const IMAGE_HINT = `replace ${IMAGE_TO_EDIT} in this manifest by your registry's image, or give --image IMAGE`;
const SERVICE_HINT = `replace ${SERVICE_TO_EDIT} in this manifest, or give --service-image IMAGE`;

export default command({
  flags: { ...MANIFEST_FLAGS, ...JSON_FLAG },
  async run({ argv, stdout, stderr }, given) {
    const flags = withImpliedMode(given, argv);
    checkWorkers(flags);
    checkMode(flags);
    checkScopes(flags);
    checkInbox(flags);
    const withLogin = { ...flags, loginFile: null, ...mountedLogin(flags, argv) };
    checkStore(withLogin, argv);
    const config = await configOf(withLogin);
    const toEdit = hints(config);
    const yaml = toEdit.map((hint) => `# ${hint}\n`).join("") + manifestOf(config);
    if (toEdit.length > 0) stderr.write(`hedgerow k8s manifest: ${toEdit.join("; ")}\n`);
    if (!given.json) stdout.write(yaml);
    else printJson(stdout, { apiVersion: "v1", kind: "List", items: Bun.YAML.parse(yaml) });
  },
});

/** `--state-prefix` without `--shards` or `--workers` implies `--attach` in the nodes, which then need a service beside them. */
function withImpliedMode(flags: ManifestFlags, argv: readonly string[]): ManifestFlags {
  const { mode, shards, statePrefix, workers } = flags;
  if (mode !== "binary" || workers || shards !== null || statePrefix.length === 0) return flags;
  if (!isTyped(argv, "mode")) return { ...flags, mode: "attach" };
  const fix = "whose pods run no service: give --mode attach, or --shards, or --workers";
  throw usageError(`--state-prefix alone does not fit --mode binary, ${fix}`);
}

/** Throws `invalid_argument` for flags that put a service into the pods of shared nodes. */
function checkWorkers({ workers, mode, serviceImage }: ManifestFlags): void {
  if (!workers || (mode === "binary" && serviceImage === SERVICE_TO_EDIT)) return;
  const flag = mode === "binary" ? "--service-image" : `--mode ${mode}`;
  throw usageError(
    `${flag} does not fit --workers, whose pods run only a node: leave it out, and give your service a Deployment of its own`,
  );
}

function checkScopes({ scope, newTokens }: ManifestFlags): void {
  if (scope.size === 0 || newTokens) return;
  throw usageError(
    "--scope is for a new Secret: give --new-tokens, too, or add the token to your Secret as docs/operate/deploy.md#a-token-for-each-service shows",
  );
}

/** Throws `invalid_argument` for a prefix of `--inbox` that `--state-prefix` lacks. Without that flag, only the nodes can compare them. */
function checkInbox({ inbox, statePrefix }: ManifestFlags): void {
  const unmatched = [...rolesByPrefix(inbox).keys()].find(
    (prefix) => !statePrefix.some((each) => prefixesOverlap(each, prefix)),
  );
  if (unmatched === undefined || statePrefix.length === 0) return;
  const problem = `--inbox names ${unmatched}, which matches no prefix of --state-prefix ${statePrefix.join(",")}`;
  throw usageError(`${problem}, so its calls would wait: correct it, or add it to --state-prefix`);
}

/** Throws `invalid_argument` for flags that mean nothing in the mode. */
function checkMode(flags: ManifestFlags): void {
  const { mode, http, grpc, newTokens, serviceImage, shards, statePrefix } = flags;
  if (mode === "binary" && serviceImage !== SERVICE_TO_EDIT) {
    const fix = "whose pods run no service: give --mode attach, sidecar or library";
    throw usageError(`--service-image does not fit --mode binary, ${fix}`);
  }
  if (mode !== "library") {
    if (!http) return;
    throw usageError(
      `--http does not fit --mode ${mode}, which always has that listener: leave it out`,
    );
  }
  if (flags.image !== IMAGE_TO_EDIT) {
    throw usageError(
      "--image does not fit --mode library, whose pods run only your service: give its image as --service-image",
    );
  }
  if (shards !== null) {
    throw usageError(
      "--shards does not fit --mode library: pass the option shards to Hedgerow.start",
    );
  }
  if (statePrefix.length > 0) {
    throw usageError(
      "--state-prefix does not fit --mode library: pass the option actors or keyStates to Hedgerow.start",
    );
  }
  if (flags.inbox.length > 0)
    throw usageError(
      "--inbox does not fit --mode library: pass the option inbox to Hedgerow.start",
    );
  if (grpc) {
    throw usageError(
      "--grpc does not fit --mode library, which has no listener for gRPC: leave it out",
    );
  }
  if (newTokens && !http) {
    throw usageError(
      "--new-tokens does not fit --mode library, which has no listener for clients: give --http, too",
    );
  }
}

/** Throws `invalid_argument` for flags that contradict the store. `--store-secret` has priority over HEDGEROW_STORE. */
function checkStore(
  { store, storeSecret, rootCert, inbox }: ManifestFlags,
  argv: readonly string[],
): void {
  if (storeSecret !== null && argv.some((word) => /^--store(=|$)/.test(word))) {
    throw usageError("--store-secret and --store both name the database: give one of them");
  }
  const ofPostgres = rootCert !== null ? "--root-cert" : inbox.length > 0 ? "--inbox" : null;
  if (ofPostgres !== null && storeSecret === null && !postgres.owns(store)) {
    throw usageError(
      `${ofPostgres} is for PostgreSQL: give --store postgres://... or --store-secret NAME, too`,
    );
  }
  const sslmode = rootCert !== null && storeSecret === null ? readUrl(store).sslmode : undefined;
  if (sslmode === "disable") {
    throw usageError(
      "--root-cert does not fit sslmode=disable, with which the pods check no certificate: remove sslmode from --store, or leave the flag out",
    );
  }
}

async function configOf({
  store,
  rootCert,
  ...flags
}: ManifestFlags & { readonly loginFile: LoginFile | null }): Promise<ManifestConfig> {
  const rootPem = rootCert === null ? null : await readRootCert(rootCert);
  if (flags.storeSecret !== null) return { ...flags, rootPem, store: null };
  return { ...flags, rootPem, store: rootPem === null ? store : withoutRootCert(store) };
}

/** Hints for what the user must replace or add. */
function hints({ store, loginFile, mode, image, serviceImage }: ManifestConfig): string[] {
  return [
    ...(store === STORE_TO_EDIT ? [STORE_HINT] : []),
    ...(store !== null && namesRootCertFile(store) ? [ROOT_CERT_HINT] : []),
    ...(store === null ? [] : missingFileHints(store, loginFile)),
    ...(mode !== "library" && image === IMAGE_TO_EDIT ? [IMAGE_HINT] : []),
    ...(mode !== "binary" && serviceImage === SERVICE_TO_EDIT ? [SERVICE_HINT] : []),
  ];
}
