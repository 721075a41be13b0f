// The paths of the code that several parts of the extended suite depend on, in the nodes and in all three clients.

export const PYTHON = "clients/python/src/hedgerow";

/** All files in these folders of src. */
export function inSource(folders: string): string[] {
  return folders.split(" ").map((name) => `src/${name}/**`);
}

export const TRANSPORTS = [
  ...inSource("client/transport"),
  "src/portable/claims/block-meter.ts",
  "clients/go/{call,connectionpool,dispatcher,duplicate,endpoint,feed,proxy,retrier,silence}*.go",
  "clients/go/{batch,blockmeter,nodetimeout,sharing}.go",
  `${PYTHON}/{_batches,_transport}/**`,
];
export const CLAIMS = [
  ...inSource("client/claims client/lease lease claims/locks claims/permits portable/claims"),
  "clients/go/{acquire,claim,ephemeral,grant,held,lock,renew,semaphore,whilelocked}*.go",
  `${PYTHON}/_claims/**`,
  `${PYTHON}/_ephemeral_lock.py`,
];
export const WATCHES = [
  ...inSource("client/items http/feed keys/watch topics"),
  "src/client/cluster/client-{topics,watches}.ts",
  "src/portable/keys/mirror*.ts",
  "clients/go/{addressfeeds,feed,freshness,mirror,publisher,topics,unread,watch}*.go",
  `${PYTHON}/_watches/**`,
  `${PYTHON}/_topics.py`,
];
/** The clients' `update` of a key. */
export const KEY_UPDATES = [
  "src/portable/keys/{key-updater,update-pacer}.ts",
  "clients/go/update*.go",
  `${PYTHON}/_update*.py`,
];
/** The helpers for users' tests. */
export const TEST_HELPERS = [
  ...inSource("http/test-node testing"),
  "src/cli/commands/test-node.ts",
  "clients/go/hedgerowtest/**",
  `${PYTHON}/{testing,_pytest_plugin}.py`,
];
export const ATTACHMENTS = [
  ...inSource("attach client/attach node/handlers owners"),
  "src/portable/*/{abandoned-handlers,handler-*,owned-observers}.ts",
  "clients/go/{attach,handler,keyturns,owners,resultsender,roles,task}*.go",
  `${PYTHON}/_attach/**`,
];
export const ACTORS = [
  ...inSource("actors portable store/postgres/inbox"),
  "src/{api,node}/{actor-*,actors,key-states,step-runner}.ts",
  "clients/go/{actor,alarm,keystate,method,queuedcall,state,step,worker}*.go",
  "clients/go/internal/statejson/**",
  `${PYTHON}/{_actors,_states}/**`,
];
export const SCHEDULES = [
  ...inSource("client/schedules schedules"),
  "src/portable/jobs/call-job.ts",
  "clients/go/{job,run,schedule}*.go",
  `${PYTHON}/{_job,_schedule*}.py`,
  `${PYTHON}/_shared_runs/**`,
];
export const BULK = [
  ...inSource("client/items client/spill client/streams messaging node/spill spill"),
  "src/api/*spill*.ts",
  "clients/go/{spill*,*stream*,bytebatch,recordsender}.go",
  `${PYTHON}/{_messages,_spill}/**`,
];
/** The start, the readiness and the stop of a node. */
export const NODE_LIFE = [
  ...inSource("cli/serve"),
  "src/node/{follow-memory-limit,readiness,start,stop-sequence,wait-for-store}.ts",
];
export const MANIFESTS = [...inSource("cli/k8s"), "deploy/**", "Dockerfile", ".dockerignore"];
export const PACKAGES = [
  "package.json",
  "clients/node/package.json",
  "bun.lock",
  "clients/go/go.{mod,sum}",
  "clients/python/pyproject.toml",
];
