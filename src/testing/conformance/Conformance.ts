/**
 * The conformance suite of any protocol: the tests of the interface that it stands behind.
 *
 * @module
 */
import { Effect, References } from "effect"
import type { Protocol } from "../../protocols/Protocol.ts"
import { consensusScenarios } from "./consensusScenarios.ts"
import * as Group from "./Group.ts"
import * as LogConformance from "./LogConformance.ts"
import { registerScenarios } from "./registerScenarios.ts"
import { inMemory, overWebSockets, type Transport } from "./Transport.ts"

export type { Test } from "./LogConformance.ts"

/** Nodes warn of the faults that the tests cause. */
const quietly = Effect.provideService(References.MinimumLogLevel, "Error")

const testsOf = <S>(
  protocol: Group.Protocol<S>,
  scenarios: ReadonlyArray<Group.Scenario<S>>,
  transports: ReadonlyArray<Transport>,
): ReadonlyArray<LogConformance.Test> => {
  const claimed = scenarios.filter(({ needs = [] }) => needs.every((need) => Group.meets(protocol, need)))
  return transports.flatMap((transport) =>
    claimed.map(({ name, run }) => {
      const test = Effect.flatMap(Group.start(protocol), (group) => Effect.gen(() => run(group)))
      return {
        name: `${name} (${transport.name})`,
        run: () => Effect.runPromise(quietly(transport.run(quietly(test)))),
      }
    })
  )
}

/**
 * The tests of a protocol on each transport. Its claims decide which tests it gets. Default: in memory and over
 * WebSockets.
 *
 * @example
 * ```ts
 * import { test } from "node:test"
 * import { Conformance } from "@synod/synod/testing"
 * import { casPaxos } from "@synod/synod/variants"
 *
 * for (const { name, run } of Conformance.tests(casPaxos)) test(name, run)
 * ```
 */
export const tests = (
  protocol: Protocol,
  transports: ReadonlyArray<Transport> = [inMemory(), overWebSockets],
): ReadonlyArray<LogConformance.Test> => {
  switch (protocol.kind) {
    case "log":
      return LogConformance.tests(protocol, transports)
    case "consensus":
      return testsOf(protocol, consensusScenarios, transports)
    case "register":
      return testsOf(protocol, registerScenarios(protocol), transports)
  }
}
