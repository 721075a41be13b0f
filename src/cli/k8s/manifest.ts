import { usageError } from "../../errors.ts";
import { command } from "../command.ts";
import { JSON_FLAG } from "../flags.ts";
import { printJson } from "../output.ts";
import { MANIFEST_FLAGS, type ManifestConfig, SERVICE_TO_EDIT, STORE_TO_EDIT } from "./options.ts";
import { manifestOf } from "./resources.ts";

const STORE_HINT =
  "replace PROJECT, INSTANCE and DATABASE in this manifest, or give --store spanner:projects/P/instances/I/databases/D";
const SERVICE_HINT = `replace ${SERVICE_TO_EDIT} in this manifest, or give --service-image IMAGE`;

export default command({
  flags: { ...MANIFEST_FLAGS, ...JSON_FLAG },
  async run({ stdout, stderr }, config) {
    checkMode(config);
    const toEdit = hints(config);
    const yaml = toEdit.map((hint) => `# ${hint}\n`).join("") + manifestOf(config);
    for (const hint of toEdit) stderr.write(`hedgerow k8s manifest: ${hint}\n`);
    if (!config.json) stdout.write(yaml);
    else printJson(stdout, { apiVersion: "v1", kind: "List", items: Bun.YAML.parse(yaml) });
  },
});

/** Throws `invalid_argument` for flags that mean nothing in the mode. */
function checkMode({ mode, http, grpc, newTokens, serviceImage, shards }: ManifestConfig): void {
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
  if (shards !== null) {
    throw usageError(
      "--shards does not fit --mode library: pass the option shards to Hedgerow.start",
    );
  }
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

/** Hints for the placeholders that the user must replace. */
function hints({ store, mode, serviceImage }: ManifestConfig): string[] {
  return [
    ...(store === STORE_TO_EDIT ? [STORE_HINT] : []),
    ...(mode !== "binary" && serviceImage === SERVICE_TO_EDIT ? [SERVICE_HINT] : []),
  ];
}
