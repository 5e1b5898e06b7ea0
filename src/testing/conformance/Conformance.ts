/**
 * The conformance suite of any protocol: the tests of the interface that it stands behind.
 *
 * @module
 */
import { Effect } from "effect"
import { checkDefinition } from "../../protocols/Claims.ts"
import type { AnyProtocol } from "../../protocols/Protocol.ts"
import { meets, type RoleProtocol, type Scenario, startRoles } from "./Cluster.ts"
import { consensusScenarios } from "./consensusScenarios.ts"
import { checked, genericScenarios } from "./genericScenarios.ts"
import * as LogConformance from "./LogConformance.ts"
import { registerScenarios } from "./registerScenarios.ts"
import { inMemory, onEach, overWebSockets, type Test, type Transport } from "./Transport.ts"

export type { Test } from "./Transport.ts"

const testsOf = <S>(
  protocol: RoleProtocol<S>,
  scenarios: ReadonlyArray<Scenario<S>>,
  transports: ReadonlyArray<Transport>,
  testOf = ({ run }: Scenario<S>) => Effect.flatMap(startRoles(protocol), (cluster) => Effect.gen(() => run(cluster))),
): ReadonlyArray<Test> => {
  const claimed = scenarios.filter(({ needs = [] }) => needs.every((need) => meets(protocol, need)))
  return onEach(transports, claimed.map((scenario) => ({ name: scenario.name, test: testOf(scenario) })))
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
  protocol: AnyProtocol,
  transports: ReadonlyArray<Transport> = [inMemory(), overWebSockets],
): ReadonlyArray<Test> => {
  checkDefinition(protocol.kind, protocol)
  switch (protocol.kind) {
    case "log":
      return LogConformance.tests(protocol, transports)
    case "consensus":
      return testsOf(protocol, consensusScenarios, transports)
    case "generic":
      return testsOf(protocol, genericScenarios, transports, (scenario) => checked(protocol, scenario))
    case "register":
      return testsOf(protocol, registerScenarios(protocol), transports)
  }
}
