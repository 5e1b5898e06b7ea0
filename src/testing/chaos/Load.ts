/**
 * What clients do while the cluster is broken, and how to check the answers that they received.
 *
 * @module
 */
import type { Duration, Effect, Layer, Scope } from "effect"
import type { InvalidUrls } from "../../replicated/client/mod.ts"
import type { ReplicatedClient } from "../../replicated/mod.ts"
import type { Limits } from "./waitUntil.ts"

/** Connects a client to the nodes at these addresses. `timeout` limits each call. */
export type Connect = (
  urls: ReadonlyArray<string>,
  timeout: Duration.Input,
) => Layer.Layer<ReplicatedClient, InvalidUrls>

/** The addresses of a cluster's nodes. */
export interface Urls {
  readonly all: ReadonlyArray<string>
  /** Those of the nodes that do not lie. */
  readonly correct: ReadonlyArray<string>
  /** Those that a client may use without the others. None if it must compare their answers. */
  readonly alone: ReadonlyArray<string>
}

/** The options of a load. */
export interface Options {
  /** The number of clients that know all nodes. */
  readonly clients: number
  readonly connect: Connect
  /** The addresses of the cluster with this name. */
  readonly urlsOf: (cluster: string) => Urls
  /** How long to wait for something that must happen once the faults have ended. */
  readonly limits: Limits
  /** Called for each violation. */
  readonly violated: (violation: string) => void
}

/** How many operations have ended, by outcome. */
export interface Counts {
  /** The service answered. */
  readonly answered: number
  /** The operation had no effect, and never will. */
  readonly refused: number
  /** The operation may have taken effect. */
  readonly unknown: number
}

/** A running load. */
export interface Load {
  readonly counts: () => Counts
  /** The number of answers received by each client that knows all nodes. */
  readonly progress: () => ReadonlyArray<number>
  /** Stops the clients. Returns once all operations that they had begun have ended. */
  readonly stop: Effect.Effect<void>
  /** Reads the current data and checks everything that the clients observed. */
  readonly judge: Effect.Effect<Verdict, InvalidUrls>
  /** Everything that was observed, as JSON. */
  readonly seen: () => unknown
}

/** The result of a check. */
export interface Verdict {
  /** The properties that hold. */
  readonly holds: ReadonlyArray<string>
  readonly violations: ReadonlyArray<string>
  /** What could not be decided, and why. */
  readonly undecided: ReadonlyArray<string>
}

/** The verdict of several checks together. */
export const together = (all: ReadonlyArray<Verdict>): Verdict => ({
  holds: all.flatMap(({ holds }) => holds),
  violations: all.flatMap(({ violations }) => violations),
  undecided: all.flatMap(({ undecided }) => undecided),
})

/** The name of the cluster, if a load needs only one. */
export const onlyCluster = "synod"

/** Starts the clients of a service. They end when the scope closes. */
export type Start = (options: Options) => Effect.Effect<Load, InvalidUrls, Scope.Scope>

/** The timeout of a call. */
export const timeout: Duration.Input = "2 seconds"
/**
 * The timeout for clients that know a single node. It is short, so that such a client soon asks again after its node
 * has lost the leadership.
 */
export const shortTimeout: Duration.Input = "500 millis"

/** The longest pause of a client between two operations. */
export const mostPauseMs = 20
