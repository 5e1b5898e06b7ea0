import process from "node:process"
import { Deferred, Effect, Layer, Logger, Predicate, Struct } from "effect"
import { lazy } from "../internal/lazy.ts"
import { loggers, withFormat } from "../internal/logging.ts"
import { startWarnings } from "../internal/program.ts"
import { trimMemory } from "../internal/trimMemory.ts"
import { ProtocolMissing } from "../protocols/reconfiguration/claims.ts"
import { ServerNetwork } from "../serve/network/ServerNetwork.ts"
import { isTraced, type OpenTelemetry, openTelemetryOf } from "../serve/observability/openTelemetry.ts"
import { builtIn } from "../serve/protocols.ts"
import * as Server from "../serve/Server.ts"
import { ServerDisk } from "../serve/ServerDisk.ts"
import { doubtsAbout, gather, type Given, guarding, parse, type Sources, variableOf } from "../serve/settings/load.ts"
import type { Settings } from "../serve/settings/settings.ts"
import { release, Version } from "../serve/version.ts"
import { parentVariable } from "../serve/WorkerProcess.ts"
import { containProgram } from "../internal/strays/ownProcess.ts"
import { HostCommand } from "../services/workers.ts"
import { deployedOf, Extensions } from "./Extensions.ts"
import { logs } from "./lazyLogs.ts"
import * as Self from "./self.ts"

const Telemetry = lazy<typeof import("../serve/observability/telemetry.ts")>(() =>
  import("../serve/observability/telemetry.ts" satisfies string)
)

const Child = lazy<typeof import("./work/child.ts")>(() => import("./work/child.ts" satisfies string))

const telemetryOf = ({ variables }: OpenTelemetry) =>
  Object.keys(variables).length === 0
    ? Layer.empty
    : Layer.unwrap(Effect.map(Telemetry, ({ telemetry }) => telemetry(variables)))

/** The release, followed by `+` and the commit if the program runs from a git checkout. */
const version = Effect.map(Self.commit, (commit) => commit === "unknown" ? release : `${release}+${commit}`)

/** The protocols besides the built-in ones. Variants take time to load, so a node of a built-in protocol does without. */
const protocolsOf = Effect.fnUntraced(function* ({ protocol, variants }: Settings) {
  const { protocols: own = [] } = yield* Extensions
  if (variants === "needed" && builtIn.some(({ name }) => name === protocol)) {
    return own.filter((one) => one.kind === "log").filter((log) => !builtIn.includes(log))
  }
  const { logNamed, Logs } = yield* logs
  // The node itself refuses a name that it does not know.
  yield* Effect.catchTag(logNamed(protocol), "UnknownProtocol", () => Effect.void)
  return yield* Logs
})

const run = Effect.fnUntraced(
  function* (options: Pick<Server.Options, "protocols" | "settings">, { variables }: OpenTelemetry) {
    const own = deployedOf(yield* Extensions)
    const failure = yield* Deferred.make<never, Server.ServerFailed>()
    const onFailure = (error: Server.ServerFailed) => Effect.asVoid(Deferred.fail(failure, error))
    const node = Server.layer({ ...own, ...options, spans: isTraced(variables), onFailure }).pipe(
      Layer.provide([ServerNetwork.layerWebSocket, ServerDisk.layerSqlite, Layer.effect(Version, version)]),
    )
    return yield* Effect.provide(Effect.andThen(Effect.sync(trimMemory), Deferred.await(failure)), node)
  },
)

/** `main` takes no settings. A token that a program passes there may be meant as one, or be the program's own. */
const doubtsAboutMain = (options: object, given: Given): ReadonlyArray<string> => {
  const passed = { ...options, ...Predicate.hasProperty(options, "settings") && Object(options.settings) }
  return [...guarding].filter((name) => passed[name] !== undefined && given[name] === undefined).map((name) =>
    `main has no option "${name}", so that setting is not set: if you meant it, give it as ${variableOf(name)}`
  )
}

/** Runs the node that the settings describe, until it fails or is interrupted. */
export const serve = Effect.fnUntraced(function* (sources: Sources, command: "serve" | "dev" = "serve") {
  const parent = process.env[parentVariable]
  // It is no setting, and the processes that a job starts must not inherit it.
  delete process.env[parentVariable]
  const given = yield* gather(sources)
  const settings = yield* parse(given)
  const protocols = yield* protocolsOf(settings)
  const openTelemetry = openTelemetryOf(sources.environment)
  const logger = Logger.layer([loggers[settings.log]])
  const own = Struct.omit(given, ["variants"])
  /** The disk or the cluster may need a variant that the settings do not name. By then the node has made its disk. */
  const withVariants = Effect.fnUntraced(function* (error: Server.ServerFailed) {
    const { cause } = error
    if (!(cause instanceof ProtocolMissing)) return yield* error
    const all = yield* (yield* logs).Logs
    if (all.length === protocols.length) return yield* error
    return yield* run({ protocols: all, settings: { ...own, disk: "existing" } }, openTelemetry)
  })
  const { options = {}, services } = yield* Extensions
  const hasHandlers = services.length > 0
  const warnings = [
    ...doubtsAbout(sources, given),
    ...doubtsAboutMain(options, given),
    ...openTelemetry.warnings,
    ...hasHandlers ? startWarnings() : [],
  ]
  const node = Effect.forEach(warnings, (warning) => Effect.logWarning(warning)).pipe(
    Effect.andThen(run({ protocols, settings: own }, openTelemetry)),
    Effect.catchTag("ServerFailed", withVariants),
    Effect.scoped,
  )
  return yield* Effect.gen(function* () {
    if (hasHandlers) yield* containProgram
    return yield* parent === undefined ? node : (yield* Child).run(settings, parent)
  }).pipe(
    Effect.scoped,
    Effect.provideService(HostCommand, command),
    withFormat(settings),
    Effect.provide(Layer.provideMerge(telemetryOf(openTelemetry), logger)),
  )
})
