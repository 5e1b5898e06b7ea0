/**
 * What the subject of a service tests: that service, those that belong with it, and their invariants.
 *
 * @module
 */
import { Context, Effect, Layer, PrimaryKey, Schema } from "effect"
import { memoize } from "effect/Function"
import type * as RpcMiddleware from "effect/rpc/RpcMiddleware"
import type { StandIn } from "../../../actors/jobs/StandIn.ts"
import type { Procedure } from "../../../replicated/client/calls.ts"
import type { Invariant } from "../../../replicated/Invariant.ts"
import { accessOf, keysOf, keysOfService, propsOf, ReadOnly } from "../../../replicated/machine/service/annotations.ts"
import { compile } from "../../../replicated/machine/service/Procedure.ts"
import { Values } from "../../../replicated/machine/callers/Provided.ts"
import type * as ReplicatedService from "../../../replicated/ReplicatedService.ts"
import type { Application } from "../../../serve/Application.ts"
import { builtIn, including, type Services, singletonsOf } from "../../../serve/services.ts"
import type { MakeWorkload } from "./Workload.ts"

/** Middleware would deny all random calls, so they bypass it. This header holds what the middleware would provide. */
const header = "synod-provided"
const decode = Schema.decodeUnknownSync(Schema.fromJsonString(Values))

const middlewareOf = ({ rpcs, watchMiddleware = [] }: ReplicatedService.Any): ReadonlyArray<string> => {
  const all = [...rpcs.requests.values().flatMap((rpc) => propsOf(rpc).middlewares), ...watchMiddleware]
  return [...new Set(all.map(({ key }) => key))]
}

/** Whether the entries of a service name their callers, or have primary keys. */
export const needsCallers = (service: ReplicatedService.Any): boolean =>
  middlewareOf(service).length > 0 ||
  service.rpcs.requests.values().some((rpc) =>
    PrimaryKey.isPrimaryKey(Reflect.get(propsOf(rpc).payloadSchema, "prototype"))
  )

/** The read-only procedures that the author of a service has declared for its clients. */
export const readsOf = (service: ReplicatedService.Any): ReadonlyArray<string> =>
  [...service.rpcs.requests.values()]
    .filter((rpc) => keysOf(rpc) === keysOfService(service) && accessOf(rpc) !== "handlers")
    .filter((rpc) => Context.get(rpc.annotations, ReadOnly))
    .map(({ _tag }) => _tag)

/** Replaces each middleware of a service with a stand-in. */
export const bypassed = (service: ReplicatedService.Any): ReplicatedService.Any => {
  const keys = middlewareOf(service)
  if (keys.length === 0) return service
  const { provided } = compile(service)
  const standIn: RpcMiddleware.Any = (effect, { headers }) => {
    const services = provided.decode(decode(headers[header]))
    return typeof services === "string" ? Effect.die(new Error(services)) : Effect.provideContext(effect, services)
  }
  return {
    ...service,
    middleware: Layer.succeedContext(Context.makeUnsafe(new Map(keys.map((key) => [key, standIn])))),
  }
}

/** The workers of its jobs would act on the outside. Only their stand-ins run, as part of the application. */
const withoutWorkers = memoize((service: ReplicatedService.Any) =>
  service.singletons ? { ...service, singletons: {} } : service
)

/** A call for which the stand-ins provide these values. */
export const providing = (call: Procedure, values: Values | undefined): Procedure =>
  values === undefined ? call : { ...call, headers: { [header]: JSON.stringify(values) } }

/** What a program has passed to `main`. */
export interface ProgramUnderTest {
  readonly services: Services
  readonly invariants: ReadonlyArray<Invariant>
  readonly application: Application
  /** Default: none. */
  readonly standIns?: ReadonlyArray<StandIn> | undefined
  /** Why its singletons and routes cannot run here; `undefined` if they can. */
  readonly obstacle?: string | undefined
}

/** The program of the subject that is being drawn. Default: none. */
export const ProgramUnderTest: Context.Reference<ProgramUnderTest> = Context.Reference(
  "@synod/synod/testing/ProgramUnderTest",
  {
    defaultValue: (): ProgramUnderTest => ({ services: [], invariants: [], application: {} }),
  },
)

/** The parts of an application, as the report names them. */
export const routesInWords = "the program's routes"
export const singletonInWords = (name: string): string => `the singleton "${name}"`
export const callFrom = (part: string): string => `a call from ${part}`
export const partsOf = (
  { openRoutes, routes, services = [], singletons }: Application & { readonly services?: Services },
): ReadonlyArray<string> => [
  ...Object.keys({ ...singletonsOf(services, singletons) }).map(singletonInWords),
  ...(routes ?? openRoutes) === undefined ? [] : [routesInWords],
]

/** No day comes to rest, so it cannot judge such an invariant. */
export const atRestInWords = ({ name }: Invariant): string =>
  `the invariant "${name}", because it holds only at rest: run check`

/** The services of a day, and what their clients do. */
export interface Suite {
  /** The nodes run these, in place of ready-made ones of their names. */
  readonly services: Services
  /** The subject, and those of the others that do not come with Synod. */
  readonly called: Services
  /** The called services whose reads a client follows as live queries. Synod's own workloads do that themselves. */
  readonly followed: Services
  readonly invariants: ReadonlyArray<Invariant>
  readonly standIns: ReadonlyArray<StandIn>
  /** `undefined` for random calls. */
  readonly workload: MakeWorkload | undefined
  /** The singletons and routes that the nodes may run. */
  readonly application: Application
  /** The services that the nodes run for the application, which may call any service of a deployed node. */
  readonly deployed: Services
  /** How many short runs of random calls follow the day, each on a new machine without a cluster. */
  readonly shortRuns: number
  /** The parts of the program that are not judged, unless the day says otherwise. */
  readonly omitted: ReadonlyArray<string>
}

/**
 * A service brings those that it uses, and those that share an invariant with it. They are known by their names, and
 * run in the program's version.
 */
export const suiteOf = (
  subject: ReplicatedService.Any,
  workload: MakeWorkload | undefined,
  program: ProgramUnderTest,
  isSmallDay = false,
): Suite => {
  const byName = new Map([[subject.name, subject]])
  const invariants = new Set<Invariant>()
  for (const { contracts = [], name, uses = [] } of byName.values()) {
    const implemented = program.services.filter((one) => contracts.some(({ name }) => name === one.name))
    const own = program.invariants.filter(({ services }) => services.some((other) => other.name === name))
    for (const invariant of own) invariants.add(invariant)
    for (const other of [...uses, ...implemented, ...own.flatMap(({ services }) => services)]) {
      if (byName.has(other.name)) continue
      byName.set(other.name, program.services.find(({ name }) => name === other.name) ?? other)
    }
  }
  const services = [...byName.values()]
  const isOwn = program.services.some(({ name }) => name === subject.name)
  const application = isOwn ? program.application : {}
  const obstacle = workload === undefined ? program.obstacle : "a workload does not expect other callers"
  const deployed = [...services, ...including(program.services).filter(({ name }) => !byName.has(name))]
    .map(withoutWorkers)
  const skipped = new Set(workload === undefined ? services.flatMap(middlewareOf) : [])
  const called = services.filter((service) => service === subject || !builtIn.includes(service))
  return {
    services: workload === undefined ? services.map(bypassed) : services,
    called,
    followed: isOwn || workload === undefined ? called : [],
    invariants: [...invariants].filter(({ isAtRest }) => isAtRest !== true),
    standIns: program.standIns ?? [],
    workload,
    application: obstacle === undefined ? application : {},
    deployed: workload === undefined ? deployed.map(bypassed) : deployed,
    shortRuns: isSmallDay ? 60 : 10,
    omitted: [
      ...partsOf(application).map((part) => obstacle === undefined ? callFrom(part) : `${part}, because ${obstacle}`),
      ...invariants.values().filter(({ isAtRest }) => isAtRest === true).map(atRestInWords),
      ...services.filter(({ migrations = [] }) => migrations.length > 0)
        .map(({ name }) => `the migrations of ${name}, because a day begins without data: run preflight`),
      ...skipped.values().map((key) =>
        `the middleware "${key}": random calls bypass it, with random values for what it provides`
      ),
    ],
  }
}
