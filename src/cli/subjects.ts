/**
 * The protocols and services that `synod simulate` can test.
 *
 * @module
 */
import { Effect } from "effect"
import {
  CommitProtocols,
  election,
  keyValue,
  lockServer,
  multiPaxos,
  ofCommit,
  ofService,
  paxos,
  primaryBackup,
  primaryBackupPaxos,
  raft,
  type Subject,
  views,
  viewstamped,
} from "../testing/campaign/mod.ts"
import { Surroundings } from "../testing/campaign/services/Script.ts"
import * as Protocols from "../serve/protocols.ts"
import { builtIn } from "../serve/services.ts"
import { Extensions } from "./Extensions.ts"

/** The protocols besides the default one, on which services are tested too: as in `key-value-raft`. */
const others = Protocols.names.filter((name) => name !== Protocols.defaultName).map((name) => Protocols.byName[name])

/** A name without its case and hyphens. The subject of the service `KeyValue` is `key-value`. */
const plain = (name: string): string => name.replaceAll("-", "").toLowerCase()

/** The name of the subject that is meant, if this is its service's declared name. Any other name stays as it is. */
export const subjectName = (name: string, subjects: ReadonlyArray<Subject>): string => {
  const [only, ...more] = subjects.filter((subject) => plain(subject.name) === plain(name))
  return only === undefined || more.length > 0 ? name : only.name
}

/** The name of the subject that tests a service on a protocol. */
export const nameOn = (service: string, protocol: string | undefined): string =>
  others.some(({ name }) => name === protocol) ? `${service}-${protocol}` : service

/** The ready-made protocols and services. */
const readyMade: ReadonlyArray<Subject> = [
  paxos(),
  multiPaxos(),
  raft(),
  viewstamped(),
  ...CommitProtocols.all.map((protocol) => ofCommit(protocol)),
  views(),
  primaryBackup(),
  primaryBackupPaxos(),
  ...[keyValue, lockServer, election].flatMap((service) => [
    service(),
    ...others.map((protocol) => service({ protocol })),
  ]),
]

/** The subjects of a program: its own, then its services, then the ready-made ones. Each name appears once. */
const subjectsOf = (
  { invariants = [], openRoutes, routes, services, singletons = {}, subjects: own }: Extensions,
): ReadonlyArray<Subject> => {
  const ofServices = services.flatMap((service) => {
    const onDefault = ofService(service)
    // A service that has its own subject may not pass with random requests.
    if (own.some(({ name }) => name === onDefault.name)) return []
    return [onDefault, ...others.map((protocol) => ofService(service, { protocol }))]
  })
  const application = [
    ...Object.keys(singletons).map((name) => `the singleton "${name}"`),
    ...(routes ?? openRoutes) === undefined ? [] : ["the program's routes"],
  ]
  const surroundings = { services, invariants, application }
  const all = [...own, ...ofServices, ...readyMade].map((subject) => ({
    ...subject,
    draw: Effect.provideService(subject.draw, Surroundings, surroundings),
  }))
  return [...new Map(all.toReversed().map((subject) => [subject.name, subject])).values()].toReversed()
}

/** The subjects that this program can simulate. */
export const Subjects: Effect.Effect<ReadonlyArray<Subject>> = Effect.map(Extensions, subjectsOf)

/** Names an invariant that is about a service which the program does not run, if there is one. */
export const problemWithInvariants = ({ invariants = [], services }: Extensions): string | undefined => {
  const known = new Set([...services, ...builtIn].map(({ name }) => name))
  for (const invariant of invariants) {
    const lacking = invariant.services.find(({ name }) => !known.has(name))
    if (lacking === undefined) continue
    return `the invariant "${invariant.name}" is about the service "${lacking.name}": add that to the services of main`
  }
}
