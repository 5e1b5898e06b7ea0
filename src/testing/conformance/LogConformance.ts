/**
 * The conformance suite of `ReplicatedLog`.
 *
 * @module
 */
import { Effect, References } from "effect"
import { formatSizes, nearestSize, usual } from "../../protocols/Claims.ts"
import * as Cluster from "./Cluster.ts"
import { has, type Subject } from "./Cluster.ts"
import { Client, scenarios } from "./logScenarios.ts"
import { inMemory, overWebSockets, type Transport } from "./Transport.ts"

/** A test, to be registered with a test runner. */
export interface Test {
  readonly name: string
  /** Rejects with an `AssertionError` if the log breaks its contract, or with the log's own error. */
  readonly run: () => Promise<void>
}

/**
 * The tests of a log on each transport. Default: in memory and over WebSockets.
 *
 * @example
 * ```ts
 * import { test } from "node:test"
 * import { Raft } from "@synod/synod/protocols"
 * import { LogConformance } from "@synod/synod/testing"
 *
 * for (const { name, run } of LogConformance.tests(Raft.raft)) test(name, run)
 * ```
 */
export const tests = (
  subject: Subject,
  transports: ReadonlyArray<Transport> = [inMemory(), overWebSockets],
): ReadonlyArray<Test> => {
  const { sizes = usual.sizes } = subject
  if (sizes.most < 3) {
    const problem = `the conformance suite needs a leader and two followers, and this log works with ${
      formatSizes(sizes)
    }: simulate it instead`
    return [{ name: "the log can run on three nodes", run: () => Promise.reject(new Error(problem)) }]
  }
  const claimed = scenarios
    .map((scenario) => ({ ...scenario, nodes: nearestSize({ sizes }, scenario.nodes ?? 3) }))
    .filter(({ needs = [], nodes }) => needs.every((ability) => has(subject, ability, nodes)))
  // Nodes warn of the faults that the tests cause.
  const quietly = Effect.provideService(References.MinimumLogLevel, "Error")
  return transports.flatMap((transport) =>
    claimed.map(({ name, nodes, run }) => {
      const test = Effect.gen(function* () {
        yield* run(yield* Cluster.start(subject, nodes), new Client(has(subject, "reads", nodes)))
      })
      return {
        name: `${name} (${transport.name})`,
        run: () => Effect.runPromise(quietly(transport.run(quietly(test)))),
      }
    })
  )
}
