using Workerd = import "/workerd/workerd.capnp";

# The command line gives the socket's address and the folder of `disk`.
const config :Workerd.Config = (
  services = [(name = "main", worker = .counters), (name = "disk", disk = (writable = true))],
  sockets = [(name = "http", http = (), service = "main")],
);

const counters :Workerd.Worker = (
  modules = [(name = "counter.mjs", esModule = embed "counter.mjs")],
  compatibilityDate = "2026-12-01",
  # Without `preventEviction`, each object would restart after the other contenders' rounds.
  durableObjectNamespaces = [(className = "Counter", uniqueKey = "counters", enableSql = true, preventEviction = true)],
  durableObjectStorage = (localDisk = "disk"),
  bindings = [(name = "COUNTERS", durableObjectNamespace = "Counter")],
);
