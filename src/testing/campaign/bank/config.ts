/**
 * The settings of a day of two banks, and the situations that such days should reach.
 *
 * @module
 */
import { Effect } from "effect"
import { majority } from "../../../model/Quorum.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import { builtIn } from "../../../serve/protocols.ts"
import { bySize, oneOf, pick } from "../chance.ts"
import { type DeploymentConfig, drawDeploymentConfig, machinesOf } from "../node/config.ts"
import type { Situations } from "../Situations.ts"
import type { Setup, Stage } from "../Subject.ts"

/** The names of the clusters. */
export const cities = ["paris", "tokyo"] as const

/** One of them. */
export type City = typeof cities[number]

/** Something of each cluster. */
export type Both<A> = { readonly [city in City]: A }

/** Makes something for each cluster. */
export const both = <A>(of: (city: City) => A): Both<A> => ({ paris: of("paris"), tokyo: of("tokyo") })

/** The cluster that is not this one. */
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
  return { ...other.nodes < one.nodes ? other : one, cluster, protocol: protocol.name }
})

/** Draws the protocols with which the clusters start. */
export const drawProtocols: Effect.Effect<Both<LogProtocol>> = Effect.all(both(() => pick(builtIn)))

/** Draws the other settings. */
export const drawBankConfig = (protocols: Both<LogProtocol>): Effect.Effect<BankConfig> =>
  Effect.all({
    ...both((city) => drawCluster(city, protocols[city])),
    clients: oneOf(2, 3, 5),
    thinkMs: bySize(oneOf(300, 1000, 2000), oneOf(50, 150, 500)),
    pauseMs: bySize(oneOf(0, 100, 500), oneOf(0, 20, 150)),
    timeoutMs: bySize(oneOf(1000, 2000, 5000), oneOf(300, 1000, 2000)),
    frailty: oneOf(0, 0.05, 0.15),
    latencyMs: bySize(oneOf(10, 100, 400), oneOf(10, 30, 150)),
    troubleEveryMs: bySize(oneOf(null, 3000, 10_000, 10_000), oneOf(null, 1000, 3000, 6000)),
  })

/** The nodes of both clusters, and the faults that each of the two bears, wherever they strike. */
export const faultsOf = (config: BankConfig): Pick<Setup, "away" | "limits" | "minority" | "nodes"> => {
  const { paris, tokyo } = config
  const min = (of: (cluster: DeploymentConfig) => number) => Math.min(of(paris), of(tokyo))
  return {
    nodes: cities.flatMap((city) => machinesOf(config[city])),
    limits: {
      canLose: min(({ canLose }) => canLose),
      canLoseDisks: paris.canLoseDisks && tokyo.canLoseDisks,
      maxDown: Math.max(paris.maxDown, tokyo.maxDown),
      maxDrift: min(({ maxDrift }) => maxDrift),
    },
    minority: tokyo.minority === "recovers too" ? tokyo.minority : paris.minority,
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
