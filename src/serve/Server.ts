/**
 * A node of a cluster as one Layer. `synod serve` runs it, and so can your own program.
 *
 * @module
 */
import process from "node:process"
import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import {
  Cause,
  Context,
  Effect,
  Exit,
  Layer,
  Option,
  Predicate,
  Random,
  Scheduler,
  Schema,
  Scope,
  Stream,
} from "effect"
import { withFormat } from "../internal/logging.ts"
import { messageOf } from "../internal/messageOf.ts"
import { type Forms, problemWithOptions } from "../internal/options.ts"
import { Entropy } from "../model/Entropy.ts"
import { CureOfLoss, cureUnder } from "../model/Membership.ts"
import { allPropose, hasFixedMembers, toleratesByzantine } from "../protocols/Claims.ts"
import type * as Literal from "../protocols/log/LiteralProtocol.ts"
import type { LogProtocol } from "../protocols/log/LogProtocol.ts"
import { withClaims } from "../protocols/Protocol.ts"
import { ReplicatedLog } from "../protocols/ReplicatedLog.ts"
import { Replica, ReplicatedClient, type ReplicatedService } from "../replicated/mod.ts"
import { check as checkServices } from "../replicated/replica/options.ts"
import { inFlatMemory } from "../runtime/AsyncContext.ts"
import { noPartitions } from "../partitions/contract.ts"
import { ViewService } from "../services/view/mod.ts"
import { runMode } from "../services/runMode.ts"
import * as Application from "./Application.ts"
import { ByzantineModule } from "./byzantine/module.ts"
import { problemWithServices } from "./listedServices.ts"
import { NodeIdentity } from "./membership/Members.ts"
import { ServerNetwork } from "./network/ServerNetwork.ts"
import * as Node from "./node.ts"
import * as Protocols from "./protocols.ts"
import type { ServerDisk } from "./ServerDisk.ts"
import * as Services from "./services.ts"
import { checkEnvironment, doubtsAbout, gather, InvalidSetting, parse, selfOf } from "./settings/load.ts"
import type { Member } from "./settings/Member.ts"
import { cautionsOf, type Settings as Checked } from "./settings/settings.ts"

const logLeaders = Effect.fnUntraced(function* ({ node }: Checked) {
  const log = yield* ReplicatedLog
  if (log.allPropose === true) return yield* Stream.runDrain(log.leaderChanges)
  const lineOf = (leader: Option.Option<string>, reign: string) =>
    Option.isNone(leader) ? "no leader" : `${leader.value === node ? "leads" : `follows ${leader.value}`}, ${reign}`
  yield* Stream.runForEach(
    log.leaderChanges,
    (leader) => Effect.flatMap(log.status, ({ reign }) => Effect.logInfo(lineOf(leader, reign))),
  )
})

/** Logs what a started node does, until it fails. When interrupted, a leader hands over first, if its protocol can. */
const supervise = Effect.fnUntraced(function* (settings: Checked, protocols: Protocols.Protocols) {
  const { failure } = yield* Replica
  const { book, conflict, noteStop, noteViolation } = yield* NodeIdentity
  const { leader, leave = Effect.void, resign } = yield* ReplicatedLog
  // A leader that is stopped hands over before it disconnects its clients.
  const handOver = Effect.gen(function* () {
    noteStop?.()
    const { members, protocol } = book.view
    const claims = protocols.find(({ name }) => name === protocol)
    if (claims?.handOver !== true || members.length === 1) return
    if (!Option.contains(yield* leader, settings.node)) {
      // Such a leader would wait for this node until it takes it for dead.
      if (claims.nodesThatMayFail(Math.max(members.length, 3)) === 0) yield* leave
      return
    }
    // Logging fails if the terminal has been closed.
    yield* Effect.ignoreCause(Effect.logInfo("stops, and hands over to another leader"))
    yield* resign
  })
  return yield* Effect.raceAllFirst([failure, conflict, logLeaders(settings)]).pipe(
    Effect.tapErrorTag(
      "NodeFailed",
      ({ violation }) => violation === undefined ? Effect.void : noteViolation(violation),
    ),
    Effect.onInterrupt(() => handOver),
  )
})

/** The node could not start, or cannot go on. The message names the fault and the cure. */
export class ServerFailed extends Schema.TaggedError<ServerFailed>()("ServerFailed", { cause: Schema.Defect() }) {
  override get message(): string {
    return messageOf(this.cause)
  }
}

/**
 * Settings by their names in a settings file, such as `{ node: "a", heartbeat: "50 millis" }`. A value is a text or a
 * number, and may be `Redacted`. The node checks names and values before it starts.
 */
export type Settings = { readonly [name in keyof Checked]?: unknown }

/** What a node runs. */
export interface Options extends Application.Application {
  /** The node's settings. It reads no others: use `readSettings` for the environment and for a file. */
  readonly settings: Settings
  /** Services besides the built-in ones. They must be the same on every node. Default: none. */
  readonly services?: ReadonlyArray<ReplicatedService.Any>
  /**
   * Protocols besides the built-in ones. They must be the same on every node. The setting `protocol` chooses among all
   * of them. Default: none.
   */
  readonly protocols?: ReadonlyArray<Literal.LogProtocol>
  /** Whether the node's log records its work in spans. Default: false. */
  readonly spans?: boolean
  /**
   * Runs after the node has failed and stopped, for example because of its disk. Default: logs the error and ends the
   * process with exit code 1, so that its supervisor restarts it.
   */
  readonly onFailure?: (error: ServerFailed) => Effect.Effect<void>
}

const forms: Forms<Options> = {
  settings: "object",
  services: "array",
  protocols: "array",
  spans: "boolean",
  onFailure: "function",
  singletons: "any",
  routes: "any",
  openRoutes: "any",
}

const failed = (cause: unknown) => new ServerFailed({ cause })

const exit = ({ message }: ServerFailed) => Effect.andThen(Effect.logFatal(message), Effect.sync(() => process.exit(1)))

type Running = Layer.Layer<
  NodeIdentity | Replica | ReplicatedClient | ReplicatedLog,
  unknown,
  ServerNetwork | ServerDisk
>

/** `fixed` is the node's protocol, if that has fixed members. */
const start = Effect.fnUntraced(
  function* (
    options: Node.Options,
    fixed: LogProtocol | undefined,
    onFailure: (error: ServerFailed) => Effect.Effect<void>,
  ) {
    const { settings } = options
    const layer: Running = fixed !== undefined && toleratesByzantine(fixed)
      ? (yield* Effect.flatten(ByzantineModule)).layer(options, fixed)
      : Node.layer(options, fixed)
    const isSimulated = (yield* runMode) === "simulation"
    const open = options.services.filter(({ open }) => open === true && !isSimulated).map(({ name }) => name)
    const warn = (self: Member) =>
      Effect.forEach(cautionsOf(settings, self, open), (caution) => Effect.logWarning(caution))
    const isJoining = settings.join.length > 0
    if (!isJoining) yield* warn(yield* selfOf(settings))
    const scope = yield* Scope.fork(yield* Effect.scope)
    // Nodes in one program must not share any layer.
    const build = Layer.buildWithScope(Layer.fresh(layer), scope)
    const { scheduler = yield* Scheduler.Scheduler } = yield* ServerNetwork
    const node = yield* Effect.provideService(build, Scheduler.Scheduler, scheduler)
    // A node that joins has only now learned its address.
    if (isJoining) yield* warn(Context.get(node, NodeIdentity).self)
    yield* supervise(
      settings,
      fixed === undefined ? (yield* Node.ServeParts).protocols(options.protocols) : [fixed],
    ).pipe(
      Effect.provideContext(node),
      Effect.catchDefect((defect) => Effect.andThen(Effect.logError(Cause.die(defect)), Effect.fail(defect))),
      Effect.catch((cause) => Effect.andThen(Scope.close(scope, Exit.void), () => onFailure(failed(cause)))),
      Effect.forkScoped,
    )
    return Context.get(node, ReplicatedClient)
  },
)

const problemWith = (options: Options): string | undefined => {
  const problem = problemWithOptions("Server.layer", options, forms, "all")
  if (problem !== undefined) return problem
  if (!Predicate.isObject(options.settings)) return `the option "settings" must be an object, such as { node: "a", … }`
  return problemWithServices(options.services ?? []) ?? Application.problemWith(options)
}

const make = Effect.fnUntraced(
  function* (options: Options) {
    const problem = problemWith(options)
    if (problem !== undefined) return yield* Effect.fail(new Error(problem))
    const { onFailure = exit, protocols: listed = [], spans = false } = options
    const ownProtocols = listed.map(withClaims<LogProtocol>)
    const given = yield* parse(options.settings)
    if (given.variants === "all") {
      const problem = 'only the command serve loads variants: pass those that you need in the option "protocols"'
      return yield* new InvalidSetting({ setting: "variants", problem })
    }
    const protocols = yield* Protocols.including(ownProtocols)
    const settings = { ...given, protocol: Protocols.chosen(protocols, given) }
    const own = settings.serves === "views" ? { services: [ViewService] } : options
    const services = Services.including(own.services ?? [])
    yield* checkServices({ id: settings.node, services })
    const fixed = ownProtocols.find((protocol) => protocol.name === settings.protocol && hasFixedMembers(protocol))
    const ofKeys = (["privateKey", "publicKeys", "allowedClients"] as const).find((name) =>
      Option.isSome(settings[name])
    )
    if ((fixed === undefined || !toleratesByzantine(fixed)) && ofKeys !== undefined) {
      const fault = options.settings.protocol === undefined
        ? '"protocol" is not set: set it to one such as pbft'
        : `this node knows none named "${settings.protocol}": set "protocol" to one such as pbft, which a program adds ` +
          'by the option "protocols"'
      const problem =
        `keys are for a Byzantine fault tolerant protocol, and ${fault}. Otherwise, use "secret" in their place`
      return yield* new InvalidSetting({ setting: ofKeys, problem })
    }
    if (settings.partition !== 0 && (fixed !== undefined || !Services.hasActors(services))) {
      return yield* new InvalidSetting({ setting: "partition", problem: noPartitions })
    }
    const singletons = yield* Effect.try({
      try: () => Services.singletonsOf(services, "singletons" in own ? own.singletons : undefined),
      catch: (error) => error,
    })
    return yield* start({ ...own, settings, protocols, services, singletons, spans }, fixed, onFailure).pipe(
      Effect.provideService(CureOfLoss, fixed && allPropose(fixed) ? cureUnder(fixed.name) : undefined),
      withFormat(settings),
      // With the seed of its program, a node would repeat its nonces after each restart.
      Effect.provideService(Random.Random, yield* Entropy),
    )
  },
  Effect.mapError(failed),
  inFlatMemory,
)

/**
 * Runs a node until the scope closes, and provides a client of its cluster. A leader hands over before it stops.
 *
 * @example
 * ```ts
 * import { Server, ServerDisk, ServerNetwork } from "@synod/synod/serve"
 * import { Effect, Layer } from "effect"
 *
 * const node = Layer.unwrap(Effect.map(Server.readSettings(), (settings) => Server.layer({ settings })))
 * await Effect.runPromise(Layer.launch(Layer.provide(node, [ServerNetwork.layerWebSocket, ServerDisk.layerSqlite])))
 * ```
 */
export const layer = (options: Options): Layer.Layer<ReplicatedClient, ServerFailed, ServerNetwork | ServerDisk> =>
  Layer.effect(ReplicatedClient, make(options))

/** Reads settings as `synod serve` does: from a TOML file if one is given, and from the variables `SYNOD_*`, which override it. */
export const readSettings = (file?: string): Effect.Effect<Settings, ServerFailed> =>
  Effect.gen(function* () {
    yield* checkEnvironment
    const sources = { flags: {}, environment: process.env, file }
    const given = yield* gather(sources)
    for (const doubt of doubtsAbout(sources, given)) yield* Effect.logWarning(doubt)
    return given
  }).pipe(Effect.mapError(failed), Effect.provide(NodeFileSystem.layer))
