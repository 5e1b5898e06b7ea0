# One worker with counters in SQLite. The command line gives it an address and a directory.
using Workerd = import "/workerd/workerd.capnp";

const config :Workerd.Config = (
  services = [
    (name = "main", worker = .worker),
    (name = "data", disk = (writable = true)),
    # The worker may connect to nothing.
    (name = "internet", network = (allow = [])),
  ],
  sockets = [(name = "http", http = (), service = "main")],
);

const worker :Workerd.Worker = (
  modules = [(name = "worker.js", esModule = embed "worker.js")],
  compatibilityDate = "2027-01-01",
  durableObjectNamespaces = [(className = "Counter", uniqueKey = "counters", enableSql = true, preventEviction = true)],
  durableObjectStorage = (localDisk = "data"),
  bindings = [(name = "counters", durableObjectNamespace = "Counter")],
);
