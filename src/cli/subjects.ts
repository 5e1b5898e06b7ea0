/**
 * The protocols and services that `synod simulate` can test, and how its flags choose among them.
 *
 * @module
 */
import { Effect, Option, Predicate } from "effect"
import { meantBy } from "../internal/options.ts"
import { hasFixedMembers, toleratesByzantine } from "../protocols/Claims.ts"
import type { LogProtocol } from "../protocols/log/LogProtocol.ts"
import type { AnyProtocol } from "../protocols/Protocol.ts"
import type { Invariant } from "../replicated/Invariant.ts"
import { problemWithProgram } from "../serve/byzantine/node.ts"
import { builtIn as inEveryNode } from "../serve/protocols.ts"
import { builtIn, singletonsOf } from "../serve/services.ts"
import { neighbours } from "../testing/builtin/neighbours/subject.ts"
import { subjects as stores } from "../testing/builtin/stores/subjects.ts"
import {
  bank,
  CommitProtocols,
  deploys,
  election,
  keyValue,
  lockServer,
  multicast,
  ofCommit,
  ofProtocol,
  ofService,
  ofTwins,
  onProtocol,
  primaryBackup,
  primaryBackupPaxos,
  type Subject,
  views,
  WorkerPool,
} from "../testing/campaign/mod.ts"
import { onPartitions } from "../testing/campaign/partitions/subject.ts"
import { withStandIns } from "../testing/campaign/services/jobs.ts"
import { ProgramUnderTest, suiteOf } from "../testing/campaign/services/Suite.ts"
import { Extensions } from "./Extensions.ts"
import { failure } from "./failure.ts"
import { Protocols } from "./protocols.ts"
import { isSandboxed } from "./sandbox.ts"

/** The protocol on which a service runs unless another is chosen. */
const [usual] = inEveryNode

/** A name without its case and hyphens. The subject of the service `KeyValue` is `key-value`. */
const plain = (name: string): string => name.replaceAll("-", "").toLowerCase()

/** The name of the subject that is meant, if this is its service's declared name. Any other name stays as it is. */
export const subjectName = (name: string, subjects: ReadonlyArray<Subject>): string => {
  const [only, ...more] = subjects.filter((subject) => plain(subject.name) === plain(name))
  return only === undefined || more.length > 0 ? name : only.name
}

/** Whether this is the name of one of the program's own services, or of its subject. */
export const isOwnService = (name: string, { services }: Extensions): boolean =>
  services.some((service) => !builtIn.includes(service) && plain(service.name) === plain(name))

/** The name of the subject that tests a service on a protocol. */
export const nameOn = ({ drawsProtocols, name }: Pick<Subject, "drawsProtocols" | "name">, protocol: string): string =>
  protocol === usual.name && !drawsProtocols ? name : `${name}-${protocol}`

/** Why a log cannot carry a service; `undefined` if it can. */
const problemWithLog = (service: Subject, log: LogProtocol, program: Extensions): string | undefined => {
  if (log.reads === "none") return "a service needs linearizable reads, and that protocol claims none"
  if (log.snapshots === false) return "a service needs snapshots, and that protocol claims none"
  if (service.needsWriteSets === true && hasFixedMembers(log)) {
    return "there every replica runs the handlers, so their results must not change with a deploy"
  }
  if (!toleratesByzantine(log)) return undefined
  if (service.needsTransactions === true) {
    return "transactions trust every node, so a Byzantine fault tolerant protocol does not offer them"
  }
  if (service.tested === undefined) return undefined
  const { services } = suiteOf(service.tested.service, service.tested.workload, {
    services: program.services,
    invariants: program.invariants ?? [],
    application: {},
  })
  return problemWithProgram(services, singletonsOf(services, undefined))
}

/** A service on each of these protocols that can carry one, as in `key-value-raft`. */
const onEach = (service: Subject, protocols: ReadonlyArray<AnyProtocol>, program: Extensions): ReadonlyArray<Subject> =>
  protocols.flatMap((protocol) =>
    service.takesProtocol === true && protocol.kind === "log" && nameOn(service, protocol.name) !== service.name &&
      problemWithLog(service, protocol, program) === undefined
      ? [onProtocol(service, protocol)]
      : []
  )

/** The first subject of each name. */
const distinct = (subjects: ReadonlyArray<Subject>): ReadonlyArray<Subject> =>
  subjects.filter(({ name }, index) => subjects.findIndex((other) => other.name === name) === index)

/** What a program can simulate. */
export interface Choice {
  /** What `simulate` tests if nothing is named. */
  readonly usual: ReadonlyArray<Subject>
  /** Also every service on every protocol, and every log in the scenarios of Twins. */
  readonly all: ReadonlyArray<Subject>
}

/** The subjects of a program: its own, then its services, then the protocols and the ready-made services. */
export const Choice: Effect.Effect<Choice> = Effect.gen(function* () {
  const program = yield* Extensions
  const { invariants = [], openRoutes, protocols: ownProtocols = [], routes, services, singletons } = program
  const own = program.subjects
  const protocols = yield* Protocols
  // A service that has its own subject may not pass with random requests.
  const lacksOwn = (subject: Subject) => !own.some(({ name }) => name === subject.name)
  const ofServices = services.map((service) => ofService(service)).filter(lacksOwn)
  const partitions = onPartitions([...own, ...ofServices])
  const readyMade = [keyValue(), lockServer(), election(), multicast(), bank(), deploys(), partitions].filter(lacksOwn)
  const onUsual = (service: Subject) =>
    service.drawsProtocols ? [service] : [service, ...onEach(service, [...inEveryNode, ...ownProtocols], program)]
  const special = [...CommitProtocols.all.map((one) => ofCommit(one)), views(), primaryBackup(), primaryBackupPaxos()]
  const store = [...own, ...ofServices].find(({ name }) => name === keyValue().name) ?? keyValue()
  const ofFixedMembers = protocols.filter((one) => one.kind === "log" && hasFixedMembers(one))
  const usual = [
    ...own,
    ...ofServices.flatMap(onUsual),
    ...ownProtocols.map((protocol) => ofProtocol(protocol)),
    ...protocols.map((protocol) => ofProtocol(protocol)).filter(({ name }) =>
      !special.some((one) => one.name === name)
    ),
    ...special,
    ...readyMade.flatMap(onUsual),
    // On these logs a service has another replica, which no other subject runs.
    ...onEach(store, ofFixedMembers, program),
    ...stores,
  ]
  const others = [
    neighbours,
    ...[...own, ...ofServices, ...readyMade, neighbours].flatMap((service) => onEach(service, protocols, program)),
    ...protocols.flatMap((protocol) => protocol.kind === "log" ? [ofTwins(protocol)] : []),
  ]
  const { standIns = [] } = program
  const application = { singletons: singletonsOf(withStandIns(services, standIns), singletons), routes, openRoutes }
  const obstacle = isSandboxed() ? undefined : "such code runs only in a sandbox of Deno"
  const surround = (subject: Subject): Subject => ({
    ...subject,
    draw: Effect.provideService(subject.draw, ProgramUnderTest, {
      services,
      invariants,
      standIns,
      application,
      obstacle,
    }),
  })
  return { usual: distinct(usual).map(surround), all: distinct([...usual, ...others]).map(surround) }
})

/** The subjects that this program can simulate. */
export const Subjects: Effect.Effect<ReadonlyArray<Subject>> = Effect.map(Choice, ({ all }) => all)

const isInvariant = (value: unknown): value is Invariant =>
  Predicate.hasProperty(value, "services") && "holds" in value && Predicate.isFunction(value.holds)

/** An unknown option only causes a warning, which is too little if it holds an invariant. */
const problemWithUnknownOptions = (
  { invariants = [], options, services, subjects }: Extensions,
): string | undefined => {
  const tested = subjects.flatMap(({ tested }) => tested === undefined ? [] : [tested])
  const judged = new Set([...invariants, ...tested.flatMap(({ invariants }) => invariants)])
  const places = [
    { place: "main", options },
    ...tested.map(({ options }) => ({ place: "ofService", options })),
    ...services.map((service) => ({ place: `the service "${service.name}"`, options: service })),
  ]
  for (const { options = {}, place } of places) {
    for (const [option, value] of Object.entries<unknown>({ ...options })) {
      const lost = [value].flat().filter(isInvariant).find((one) => !judged.has(one))
      if (lost === undefined) continue
      return `the invariant "${lost.name}" would not be judged, because ${place} has no option "${option}": ` +
        "pass it as in main({ invariants: [...] })"
    }
  }
}

/** A simulation without the program's own parts would pass. */
const problemWithMisspellings = ({ options = {} }: Extensions): string | undefined => {
  for (const name of Object.keys(options)) {
    const meant = meantBy(name, ["services", "subjects", "singletons"])
    if (meant !== undefined && !(meant in options)) return `main has no option "${name}": write "${meant}"`
  }
}

/** Names an invariant that would not be judged, if there is one. */
export const problemWithInvariants = (program: Extensions): string | undefined => {
  const { invariants = [], services } = program
  if (!(invariants instanceof Array)) return 'the option "invariants" of main must be an array'
  const known = new Set([...services, ...builtIn].map(({ name }) => name))
  for (const invariant of invariants) {
    const lacking = invariant.services.find(({ name }) => !known.has(name))
    if (lacking === undefined) continue
    return `the invariant "${invariant.name}" is about the service "${lacking.name}": add that to the services of main`
  }
  return problemWithUnknownOptions(program) ?? problemWithMisspellings(program)
}

/** The name of one protocol, of one service, or both. Without either name, the usual subjects are meant. */
export interface Names {
  readonly protocol: Option.Option<string>
  readonly service: Option.Option<string>
}

/** The subject that tests a service on a protocol. It fails with the reason if there is none. */
const serviceOn = Effect.fnUntraced(function* (service: Subject, protocol: Subject, all: ReadonlyArray<Subject>) {
  if (service.protocol?.name === protocol.name) return service
  const refuse = (reason: string) => failure(`${service.name} cannot be simulated on ${protocol.name}: ${reason}`)
  const value = (yield* Protocols).find(({ name }) => name === protocol.name)
  if (value === undefined) {
    return yield* refuse("that is only a subject. If it is a protocol for a log, pass it to main({ protocols })")
  }
  if (value.kind !== "log") return yield* refuse(`a service needs a log, and that is a ${value.kind} protocol`)
  const problem = problemWithLog(service, value, yield* Extensions)
  if (problem !== undefined) return yield* refuse(problem)
  if (service.protocol !== undefined) {
    return yield* refuse(`it runs on ${service.protocol.name}; name the service alone`)
  }
  const found = all.find(({ name }) => name === nameOn(service, value.name))
  return found ?? (yield* refuse("its subject chooses the protocol itself; make it with ofService"))
})

/** On a Byzantine fault tolerant log, services have a replica and a client of their own. So a search of that log adds a service. */
export const withService = Effect.fnUntraced(function* ({ protocol, service }: Names): Effect.fn.Return<Names> {
  const value = (yield* Protocols).find(({ name }) => Option.contains(protocol, name))
  const needsOne = value?.kind === "log" && value.reads !== "none" && toleratesByzantine(value)
  return { protocol, service: needsOne ? Option.orElseSome(service, () => keyValue().name) : service }
})

/** The subjects that the flags name, or the usual ones. */
export const named = Effect.fnUntraced(function* (options: Names) {
  const { all, usual } = yield* Choice
  const find = (kind: Subject["kind"], name: string) => {
    const found = all.find((subject) => subject.kind === kind && subject.name === subjectName(name, all))
    return found === undefined
      ? WorkerPool.find(usual.filter((subject) => subject.kind === kind), name)
      : Effect.succeed(found)
  }
  const protocol = Option.isSome(options.protocol) ? yield* find("protocol", options.protocol.value) : undefined
  const service = Option.isSome(options.service) ? yield* find("service", options.service.value) : undefined
  if (protocol === undefined) return service === undefined ? usual : [service]
  return service === undefined ? [protocol] : [protocol, yield* serviceOn(service, protocol, all)]
})
