/**
 * The protocols of this program that a node can run.
 *
 * @module
 */
import { Effect } from "effect"
import { hasFixedMembers, nearestSize } from "../protocols/Claims.ts"
import type { LogProtocol } from "../protocols/log/LogProtocol.ts"
import type { AnyProtocol } from "../protocols/Protocol.ts"
import {
  builtIn,
  including,
  keepsNoLog,
  needsNewCluster,
  needsViewService,
  problemWithDeploying,
  problemWithFounders,
  type Protocols as OfNode,
} from "../serve/protocols.ts"
import { Extensions } from "./Extensions.ts"
import { type CommandFailed, failure } from "./failure.ts"
import { protocolNamed, Protocols, UnknownProtocol } from "./protocols.ts"

const isLog = (protocol: AnyProtocol): protocol is LogProtocol => protocol.kind === "log"

/**
 * The logs that a node of this program knows besides the built-in ones. A ready-made variant is left out if it clashes
 * with one of the program's own.
 */
export const Logs: Effect.Effect<ReadonlyArray<LogProtocol>> = Effect.gen(function* () {
  const { protocols = [] } = yield* Extensions
  const own = protocols.filter((protocol) => isLog(protocol) && !builtIn.includes(protocol)).filter(isLog)
  const variants = (yield* Protocols).filter(isLog).filter((log) => !builtIn.includes(log) && !own.includes(log))
  const fits = (variant: LogProtocol) =>
    own.length === 0 ? Effect.succeed(true) : Effect.isSuccess(including([variant, ...own]))
  return [...yield* Effect.filter(variants, fits), ...own]
})

const Known = Effect.mapError(Effect.flatMap(Logs, including), ({ message }) => failure(message))

/** The log of this name, if a node of this program can run it. */
export const logNamed: (name: string) => Effect.Effect<OfNode[number], UnknownProtocol | CommandFailed> = Effect
  .fnUntraced(function* (name) {
    const known: ReadonlyArray<OfNode[number]> = [...yield* Known, ...(yield* Logs).filter(hasFixedMembers)]
    const deployable = known.flatMap((log) => problemWithDeploying(log) === undefined ? [log.name] : [])
    const protocol = known.find((log) => log.name === name) ??
      (yield* Effect.mapError(protocolNamed(name), () => new UnknownProtocol({ given: name, known: deployable })))
    if (!isLog(protocol)) return yield* failure(keepsNoLog(protocol))
    const problem = known.includes(protocol)
      ? problemWithDeploying(protocol)
      : `the ready-made ${name} clashes with a protocol of this program: run it from a program without that one`
    return problem === undefined ? protocol : yield* failure(problem)
  })

/** The log of this name, if a cluster that has run another protocol can go on with it. */
export const successorNamed = (name: string): Effect.Effect<OfNode[number], UnknownProtocol | CommandFailed> =>
  Effect.filterOrFail(logNamed(name), (log) => !hasFixedMembers(log), (log) => failure(needsNewCluster(log)))

/** The flags of a command that starts a cluster. */
export interface ClusterFlags {
  readonly protocol: string
  /** Default: three, or the nearest number with which the protocol works. */
  readonly nodes: number | undefined
  /** Where the nodes find a view service. Default: they use none. */
  readonly viewService: string | undefined
}

/** The protocol that such a cluster runs, and its size. */
export const clusterOf = Effect.fnUntraced(function* (flags: ClusterFlags) {
  const named = yield* logNamed(flags.protocol)
  const protocol = flags.viewService !== undefined ? named.withViewService ?? named : named
  if (flags.viewService !== undefined && !needsViewService(yield* Known, protocol.name)) {
    return yield* failure(`--view-service: ${protocol.name} uses none; pass --protocol primary-backup`)
  }
  const nodes = flags.nodes ?? nearestSize(protocol, 3)
  const problem = problemWithFounders(protocol, nodes)
  return problem === undefined ? { protocol, nodes } : yield* failure(`--nodes: ${problem}`)
})
