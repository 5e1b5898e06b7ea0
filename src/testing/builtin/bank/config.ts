/**
 * The settings of a day of two banks, and the situations that such days should reach.
 *
 * @module
 */
import { Effect, Random } from "effect"
import { violated } from "../../../internal/invariant.ts"
import { majority } from "../../../model/Quorum.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import { bySize, oneOf, pick } from "../../campaign/chance.ts"
import { type DeploymentConfig, drawDeploymentConfig, machinesOf, membersOf } from "../../campaign/node/config.ts"
import type { Situations } from "../../campaign/Situations.ts"
import { neededOf } from "../../campaign/sizes.ts"
import type { Setup, Stage } from "../../campaign/Subject.ts"

/** The names of the clusters that every day has. */
export const cities = ["paris", "tokyo"] as const

/** One of them, or the third cluster of some small days. With that, a home must wait for more than one other cluster. */
export type City = typeof cities[number] | "lima"

/** Something of each cluster. */
export type Both<A> = { readonly paris: A; readonly tokyo: A; readonly lima?: A }

/** The clusters of a day. */
export const citiesOf = ({ lima }: Both<unknown>): ReadonlyArray<City> =>
  lima === undefined ? cities : [...cities, "lima"]

/** The part of one cluster. */
export const at = <A>(all: Both<A>, city: City): A => all[city] ?? violated(`the day has no cluster ${city}`)

/** Makes something for each cluster. */
export const perCity = <A, B>({ lima, paris, tokyo }: Both<A>, of: (city: City, own: A) => B): Both<B> => ({
  paris: of("paris", paris),
  tokyo: of("tokyo", tokyo),
  ...lima !== undefined && { lima: of("lima", lima) },
})

/** Runs an effect for each cluster. */
export const inEach = <A, B, R>(
  all: Both<A>,
  of: (city: City, own: A) => Effect.Effect<B, never, R>,
  options?: { readonly concurrency: "unbounded" },
): Effect.Effect<Both<B>, never, R> => {
  const { lima, ...two } = perCity(all, of)
  return lima === undefined ? Effect.all(two, options) : Effect.all({ ...two, lima }, options)
}

/** A cluster that is not this one. */
export const otherThan = (city: City): City => city === "paris" ? "tokyo" : "paris"

/** The settings of a day. Times are in milliseconds. */
export interface BankConfig extends Both<DeploymentConfig & { readonly protocol: string }> {
  readonly clients: number
  /** The average time between two operations of a client. */
  readonly thinkMs: number
  /** The longest usual pause between two calls of a transaction. */
  readonly pauseMs: number
  /** The option `timeout` of each transaction. */
  readonly timeoutMs: number
  /** The likelihood that a client dies in a transaction. It stalls as often, and a call of it lags twice as often. */
  readonly frailty: number
  /** The longest usual delay on a slow link: between the two clusters, or between a client and a cluster. */
  readonly latencyMs: number
  /** The average time between two faults of each of those links; `null` for none. */
  readonly troubleEveryMs: number | null
}

/** A day has two clusters, and should cost no more than a day of one. So each is the smaller of two draws. */
const drawCluster = Effect.fnUntraced(function* (cluster: City, protocol: LogProtocol) {
  const draw = Effect.repeat(drawDeploymentConfig(protocol), { until: ({ accident }) => accident === null })
  const [one, other] = [yield* draw, yield* draw]
  // Its clients have links of their own.
  const { balancer: _, ...config } = { ...other.nodes < one.nodes ? other : one, cluster, protocol: protocol.name }
  return { ...config, ...config.needed && { needed: neededOf(protocol, membersOf(config)) } }
})

/** Draws the protocols with which the clusters start, from among these. */
export const drawProtocols = (all: ReadonlyArray<LogProtocol>): Effect.Effect<Both<LogProtocol>> =>
  Effect.flatMap(
    bySize(Effect.succeed(false), Random.nextBoolean),
    (hasThird) => inEach({ paris: all, tokyo: all, ...hasThird && { lima: all } }, () => pick(all)),
  )

/** Draws the other settings. */
export const drawBankConfig = (protocols: Both<LogProtocol>): Effect.Effect<BankConfig> =>
  Effect.zipWith(inEach(protocols, drawCluster), drawLoad, (clusters, load) => ({ ...clusters, ...load }))

const drawLoad = Effect.all({
  clients: oneOf(2, 3, 5),
  thinkMs: bySize(oneOf(300, 1000, 2000), oneOf(50, 150, 500)),
  pauseMs: bySize(oneOf(0, 100, 500), oneOf(0, 20, 150)),
  timeoutMs: bySize(oneOf(1000, 2000, 5000), oneOf(300, 1000, 2000)),
  frailty: oneOf(0, 0.05, 0.15),
  latencyMs: bySize(oneOf(10, 100, 400), oneOf(10, 30, 150)),
  troubleEveryMs: bySize(oneOf(null, 3000, 10_000, 10_000), oneOf(null, 1000, 3000, 6000)),
})

/** The nodes of all clusters, and the faults that each tolerates, wherever they strike. */
export const faultsOf = (config: BankConfig): Pick<Setup, "away" | "limits" | "minority" | "nodes"> => {
  const all = citiesOf(config).map((city) => at(config, city))
  const min = (of: (cluster: DeploymentConfig) => number) => Math.min(...all.map(of))
  return {
    nodes: all.flatMap(machinesOf),
    limits: {
      canLose: min(({ canLose }) => canLose),
      canLoseDisks: all.every(({ canLoseDisks }) => canLoseDisks),
      maxDown: Math.max(...all.map(({ maxDown }) => maxDown)),
      maxDrift: min(({ maxDrift }) => maxDrift),
      needed: all.flatMap(({ needed = [] }) => needed),
    },
    minority: all.some(({ minority }) => minority === "recovers too") ? "recovers too" : config.paris.minority,
    away: min(({ nodes }) => nodes - majority(nodes).phase1),
  }
}

/** Those besides the situations of logs and clients. */
export const bankSituations = [
  "a commit over two clusters",
  "a commit within one cluster",
  "a commit at a later attempt",
  "a commit that a cluster learned by asking the home",
  "an audit of all accounts",
  "a withdrawal that was refused",
  "a transaction wounded at its home",
  "a transaction wounded through another cluster",
  "a call of a transaction that waited for a lock",
  "a plain call that waited for a lock",
  "a plain read that waited for a lock",
  "a transaction that expired at its home",
  "an orphan that its home disowned",
  "a rollback that reached the home before any call",
  "a call that came after the end of its transaction",
  "an unknown outcome that was a commit",
  "an unknown outcome that was no commit",
  "a client that died in a transaction",
  "a client that stalled until its transaction timed out",
  "a snapshot with open transactions",
  "a replica that took open transactions from a snapshot",
  "a change of members or protocol while a transaction was open",
] as const

/** A stage that takes those situations. */
export interface BankStage extends Pick<Stage, "violated"> {
  readonly situations: Situations<typeof bankSituations[number]>
}
