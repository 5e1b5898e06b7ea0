/**
 * Finds a program's own service for `chaos`, and runs the nodes that check it, or those of a ready-made scenario.
 *
 * @module
 */
import process from "node:process"
import { Console, Effect, Struct } from "effect"
import { Machine } from "../replicated/replica/core.ts"
import { builtIn } from "../serve/services.ts"
import { cities } from "../testing/builtin/bank/config.ts"
import { bankOf } from "../testing/builtin/bank/Ledger.ts"
import { depot } from "../testing/builtin/deploys/Depot.ts"
import { CanaryServer, withCanaries } from "../testing/campaign/partitions/canaries.ts"
import { ofService } from "../testing/campaign/services/subject.ts"
import { suiteOf } from "../testing/campaign/services/Suite.ts"
import { serviceNames } from "../testing/chaos/Chaos.ts"
import { checking, scenarioOf } from "../testing/chaos/ServiceLoad.ts"
import { bankName } from "../testing/chaos/workloads.ts"
import { Extensions } from "./Extensions.ts"
import { failure } from "./failure.ts"
import { serve } from "./serve.ts"
import { problemWithInvariants, subjectName } from "./subjects.ts"

/** The subject that `simulate` takes for this name, and its suite. */
const find = Effect.fnUntraced(function* (name: string) {
  const program = yield* Extensions
  const { invariants = [], services, subjects } = program
  const problem = problemWithInvariants(program)
  if (problem !== undefined) return yield* failure(problem)
  const ofServices = services.map((service) => ofService(service))
  const all = [...subjects, ...ofServices.filter((one) => !subjects.some(({ name }) => name === one.name))]
    .filter(({ protocol, tested }) => tested !== undefined && protocol === undefined)
  const subject = all.find((one) => one.name === subjectName(name, all))
  if (subject?.tested === undefined) {
    const known = new Set([...all.map(({ name }) => name), ...serviceNames])
    return yield* failure(`--service: chaos has no clients for "${name}"; choose one of ${[...known].join(", ")}`)
  }
  const { invariants: own, service, workload } = subject.tested
  const obstacle = "such code would act on the outside with the data of a test"
  const suite = suiteOf(service, workload, {
    services,
    invariants: [...invariants, ...own],
    application: program,
    obstacle,
  })
  return { subject, suite }
})

/** What `chaos` runs for one of the program's services. */
export const scenarioNamed = (name: string, splits: boolean) =>
  Effect.map(find(name), ({ subject, suite }) => scenarioOf(subject, suite, splits))

/** Runs the node that the environment describes, with another program. */
const serveAs = (program: Extensions) =>
  Effect.provideService(serve({ flags: {}, environment: process.env }), Extensions, program)

/** Runs a node for a scenario. Only beside the depot does it run the program's singletons and routes. */
export const serveChecking = Effect.fnUntraced(function* (name: string) {
  const [program, version] = [yield* Extensions, /^chaos\/depot\/(\d+)$/.exec(name)?.[1]]
  if (version) return yield* serveAs({ ...program, services: [...program.services, depot(Number(version))] })
  // These replace the program's services, because their names may clash.
  const only = name === bankName ? bankOf(...cities) : name === CanaryServer.name ? CanaryServer : undefined
  if (only) return yield* serveAs({ ...Struct.pick(program, ["protocols", "subjects"]), services: [only] })
  const [{ suite }, console] = [yield* find(name), yield* Console.Console]
  // An invariant may be about all actors, and a partition has only some.
  const { deployed, invariants } = process.env.SYNOD_PARTITION ? { ...withCanaries(suite), invariants: [] } : suite
  const services = deployed.filter((service) => !builtIn.includes(service))
  return yield* serveAs({ ...Struct.omit(program, ["singletons", "routes", "openRoutes"]), services }).pipe(
    Effect.provideService(Machine, checking(invariants, (line) => console.log(line))),
  )
})
