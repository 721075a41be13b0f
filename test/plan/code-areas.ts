// The paths of the code that several parts of the extended suite depend on, in the nodes and in all three clients.

export const PYTHON = "clients/python/src/hedgerow";

/** All files in these folders of src. */
export function inSource(folders: string): string[] {
  return folders.split(" ").map((name) => `src/${name}/**`);
}

export const TRANSPORTS = [
  ...inSource("client/transport"),
  "clients/go/{call,connectionpool,dispatcher,duplicate,endpoint,feed,proxy,retrier,silence}*.go",
  `${PYTHON}/{_batches,_transport}/**`,
];
export const CLAIMS = [
  ...inSource("client/claims client/lease lease lock semaphore"),
  "clients/go/{acquire,claim,ephemeral,grant,lock,renew,semaphore}*.go",
  `${PYTHON}/_claims/**`,
];
export const ATTACHMENTS = [
  ...inSource("attach client/attach owners"),
  "clients/go/{attach,handler,owners}*.go",
  `${PYTHON}/_attach/**`,
];
export const ACTORS = [
  ...inSource("portable states store/postgres/inbox workers"),
  "clients/go/{actor,alarm,keystate,queuedcall,state,step,worker}*.go",
  `${PYTHON}/{_actors,_states}/**`,
];
export const SCHEDULES = [
  ...inSource("client/schedules schedules"),
  "clients/go/{job,run,schedule}*.go",
  `${PYTHON}/_schedule*.py`,
  `${PYTHON}/_shared_runs/**`,
];
export const BULK = [
  ...inSource("client/spill client/streams messaging spill"),
  "clients/go/{spill*,*stream*,recordsender}.go",
  `${PYTHON}/{_messages,_spill}/**`,
];
/** The start, the readiness and the stop of a node. */
export const NODE_LIFE = [
  ...inSource("cli/serve"),
  "src/node/{follow-memory-limit,readiness,start,stop-sequence,wait-for-store}.ts",
];
export const MANIFESTS = [...inSource("cli/k8s"), "deploy/**", "Dockerfile"];
export const PACKAGES = [
  "package.json",
  "clients/node/package.json",
  "bun.lock",
  "clients/go/go.mod",
  "clients/python/pyproject.toml",
];
