/** A room of the house: its files, the rooms that they may import, and whether it is pure. */
export interface Room {
  readonly name: string
  readonly files: RegExp
  readonly imports: ReadonlyArray<string>
  readonly pure: boolean
}

const contracts = ["role", "model", "network", "storage", "runtime", "internal/time"]
const protocols = ["protocols", "detector role", "protocol interfaces", "protocol layers", ...contracts]

const wings = ["wire", "machine", "replica", "client", "server"].map((wing) => `replicated/${wing}`)
const services = [
  "services",
  "partitions",
  "partitions/client",
  "connect",
  "replicated entries",
  "replicated",
  ...wings,
]

const tools = (...names: ReadonlyArray<string>) => names.map((name) => `testing/${name}`)

const belowWorlds = [
  ...tools("checking", "explore"),
  "protocols",
  "detector role",
  "protocol interfaces",
  "protocol layers",
  "role",
  "model",
]

const belowCampaigns = [
  ...tools("simulation", "cluster", "faults", "search", "checking"),
  "traps",
  "serve",
  ...services,
  ...protocols,
  "trace",
  "internal",
]

/** Every room may import the pure helpers. */
const room = (
  name: string,
  imports: ReadonlyArray<string>,
  { files = new RegExp(`^src/${name}/`), pure = false }: { readonly files?: RegExp; readonly pure?: boolean } = {},
): Room => ({ name, files, imports: [...imports, "pure helpers"], pure })

/** The arrows of the design, from the ground up. A file belongs to the first room whose `files` it matches. */
export const rooms: ReadonlyArray<Room> = [
  room("pure helpers", [], {
    files:
      /^src\/internal\/(bindMetric|codeOf|compiled|counted|cut|escape|functionText|InFlight|IntervalTree|invariant|knobs|lazy|memoize|messageOf|options|private\/effect|Recent|redacted|RoundRobin|Rows|TaggedError|trimmed|unlessReadOnly|unshared|utf8|variables)\.ts$/,
    pure: true,
  }),
  room("modules of Node", [], {
    files: /^src\/internal\/(builtin|private\/(asyncIds|deno(Stops|Callbacks)?|runMicrotasks))\.ts$/,
  }),
  room("strays", ["modules of Node"], { files: /^src\/internal\/strays\// }),
  room("internal/time", ["modules of Node", "strays"]),
  room("encodings", ["modules of Node"], { files: /^src\/internal\/(hashes|structuredText)\.ts$/ }),
  room("closures", ["modules of Node"], { files: /^src\/internal\/closure\.ts$/ }),
  room("log formats", ["modules of Node"], { files: /^src\/internal\/logging\.ts$/ }),
  room("durable files", [], { files: /^src\/internal\/durable\.ts$/ }),
  room("internal", ["durable files"]),
  room("model", [], { pure: true }),
  room("role", ["model"], { pure: true }),
  room("trace", ["model"], { pure: true }),
  room("network", ["model", "internal/time", "modules of Node"]),
  room("storage", ["model", "encodings", "durable files", "internal/time"]),
  room("runtime", ["role", "model", "network", "storage", "internal/time", "modules of Node"]),
  // With the files that put a protocol's value together.
  room("protocol layers", protocols, {
    files: /^src\/protocols\/(.+\/)?(layer|\w+Layer|\w*Protocol|mod|namespace|Changeable|make|variant)\.ts$/,
  }),
  // With the claims, limits and timeouts of protocols, which roles and interfaces both need.
  room("detector role", ["role", "model"], {
    files: /^src\/protocols\/(Claims|DetectorRole|limits|Timeouts)\.ts$/,
    pure: true,
  }),
  // Includes what every node does for the clients of a log.
  room("protocol interfaces", ["detector role", ...contracts], {
    files: /^src\/protocols\/(log\/client\/)?[^/]+\.ts$/,
    pure: true,
  }),
  room("protocols", ["detector role", "role", "model", "encodings"], { pure: true }),
  // Of these rooms, only the public entries: see variants.ts.
  room("variants", ["protocol layers", "role", "model"], { pure: true }),
  // These entries also export the Layers of clients, so they reach up for them. No file of the core imports them.
  room("replicated entries", ["connect", "replicated", ...wings], { files: /^src\/replicated\/(client\/)?mod\.ts$/ }),
  room("replicated/wire", ["runtime", "role", "model", "modules of Node"]),
  room("replicated/machine", [
    "replicated/wire",
    "protocol interfaces",
    "runtime",
    "role",
    "model",
    "encodings",
  ], {
    pure: true,
  }),
  room("replicated/replica", [
    "replicated/machine",
    "replicated/wire",
    "protocol interfaces",
    ...contracts,
    "encodings",
    "log formats",
    "strays",
  ]),
  // Both clients renew tokens in one way.
  room("tokens", ["replicated/wire"], { files: /^src\/client\/(Tokens|TokenConnection|claims)\.ts$/ }),
  room("replicated/client", ["tokens", "replicated/machine", "replicated/wire", ...contracts, "modules of Node"]),
  room("replicated/server", ["replicated/replica", "replicated/wire", ...contracts]),
  room("replicated", wings),
  room("client/optimistic", []),
  // It takes only types and plain functions from the wire and the model. A test bundles the entry, and finds neither Effect nor a node's code in it.
  room("client", ["tokens", "replicated/wire", "model"]),
  room("react", ["client", "client/optimistic", "model"]),
  room("atom", ["client/optimistic", "replicated/client", "model"]),
  // A page bundles these two, so they import nothing of a replica or a server.
  room("partitions/client", ["replicated/client", "replicated/machine", "replicated/wire", "model", "internal/time"], {
    files: /^src\/partitions\/(client\/|names\.ts$)/,
  }),
  room("connect", [
    "partitions/client",
    "replicated/client",
    "replicated/wire",
    "network",
    "model",
    "internal/time",
    "modules of Node",
  ]),
  room("partitions", ["partitions/client", "replicated", ...wings, ...protocols, "encodings", "closures"]),
  room("services", [...services, ...protocols, "encodings"]),
  room("actors", [
    "effect",
    ...services,
    "runtime",
    "model",
    "internal/time",
    "modules of Node",
    "strays",
    "log formats",
  ]),
  room("root entry", ["actors", ...services, ...contracts], { files: /^src\/mod\.ts$/ }),
  room("oidc", ["root entry"]),
  room("manifest", [], { files: /^package\.json$/ }),
  room("serve", [...services, ...protocols, "trace", "internal", "log formats", "manifest"]),
  // Users import the subjects of the stores from this entry, so it reaches up for them.
  room("effect entry", ["effect", "actors", "services", "testing/builtin/stores"], { files: /^src\/effect\/mod\.ts$/ }),
  room("effect", ["serve", ...services, ...protocols, "log formats"]),
  room("testing/checking", ["protocols", "detector role", "role", "model"], { pure: true }),
  room("testing/faults", ["replicated/wire", "model"], { pure: true }),
  room("testing/search", ["testing/faults", "model"], { pure: true }),
  room("status line", [], { files: /^src\/testing\/explore\/terminal\.ts$/ }),
  room("traps", [], { files: /^src\/testing\/simulation\/(RealWorldTraps|SimulationError)\.ts$/ }),
  room("testing/explore", ["status line", "traps", "testing/search", "testing/faults", "trace", "role", "model"], {
    pure: true,
  }),
  room("testing/pictures", ["testing/explore", "trace"]),
  room("testing/stepper", ["testing/explore", "trace", "network", "encodings"]),
  room("worlds entry", tools("worlds", "builtin/worlds"), { files: /^src\/testing\/worlds\/mod\.ts$/, pure: true }),
  room("testing/worlds", belowWorlds, { pure: true }),
  room("testing/builtin/worlds", ["testing/worlds", ...belowWorlds], { pure: true }),
  room("testing/simulation", ["traps", "testing/faults", "testing/search", "trace", ...contracts, "modules of Node"]),
  room("testing/loopback", ["network", "model"], { files: /^src\/testing\/loopback\.ts$/ }),
  room("testing/conformance", ["testing/loopback", "testing/simulation", "testing/checking", ...protocols]),
  room("test actor", ["actors", "serve", ...services, "runtime", "model"], { files: /^src\/testing\/actor\// }),
  room("testing/cluster", [
    "client",
    "test actor",
    "testing/simulation",
    "actors",
    "serve",
    ...services,
    ...protocols,
    "internal",
  ]),
  room("campaign entry", tools("campaign", "builtin"), { files: /^src\/testing\/campaign\/mod\.ts$/ }),
  room("testing/campaign", ["actors", ...belowCampaigns]),
  room("testing/stories", ["actors", "test actor", "testing/campaign", ...belowCampaigns]),
  room("testing/builtin/stores", ["effect", ...tools("campaign", "simulation"), ...services, "model"]),
  room("testing/builtin/neighbours", ["actors", "testing/campaign", ...belowCampaigns]),
  // What tests only Synod itself. The tools that test a user's program do not import it.
  room("testing/builtin", ["testing/campaign", ...belowCampaigns]),
  room("testing/chaos", [
    ...tools("faults", "checking", "simulation", "builtin", "campaign"),
    "serve",
    ...services,
    "detector role",
    "network",
    "storage",
    "model",
    "internal/time",
    "internal",
  ]),
  room("testing/compare", ["testing/loopback", "testing/simulation", "serve", "variants", ...protocols, "internal"]),
  room("testing", [
    "test actor",
    "testing/compare",
    ...tools("checking", "faults", "explore", "pictures", "simulation", "conformance", "cluster", "campaign"),
    "campaign entry",
    "worlds entry",
    "testing/stepper",
    "testing/stories",
    "trace",
    "network",
  ]),
  room("cli", [
    "testing/builtin/stores",
    "testing/builtin/neighbours",
    ...tools(
      "chaos",
      "compare",
      "campaign",
      "builtin",
      "faults",
      "explore",
      "stepper",
      "stories",
      "search",
      "conformance",
      "worlds",
    ),
    "campaign entry",
    "worlds entry",
    "actors",
    "serve",
    "variants",
    ...services,
    ...protocols,
    "trace",
    "internal",
    "durable files",
    "log formats",
    "strays",
  ]),
]

export const roomOf = (path: string): Room | undefined => rooms.find((room) => room.files.test(path))
