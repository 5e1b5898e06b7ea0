/**
 * The subjects that the flags of `synod simulate` name.
 *
 * @module
 */
import { Effect, Option, Schema } from "effect"
import { bearsLies } from "../protocols/Claims.ts"
import { type Subject, Team } from "../testing/campaign/mod.ts"
import { Protocols } from "./protocols.ts"
import { Choice, nameOn, subjectName } from "./subjects.ts"

/** The name of one protocol, of one service, or both. Without either name, the usual subjects are meant. */
export interface Names {
  readonly protocol: Option.Option<string>
  readonly service: Option.Option<string>
}

/** A service cannot run on a protocol. */
export class WrongProtocol extends Schema.TaggedError<WrongProtocol>()("WrongProtocol", {
  service: Schema.String,
  protocol: Schema.String,
  reason: Schema.String,
}) {
  override get message(): string {
    return `${this.service} cannot be simulated on ${this.protocol}: ${this.reason}`
  }
}

/** The subject that tests a service on a protocol. It fails with the reason if there is none. */
const serviceOn = Effect.fnUntraced(function* (service: Subject, protocol: Subject, all: ReadonlyArray<Subject>) {
  if (service.protocol?.name === protocol.name) return service
  const refuse = (reason: string) => new WrongProtocol({ service: service.name, protocol: protocol.name, reason })
  const value = (yield* Protocols).find(({ name }) => name === protocol.name)
  if (value === undefined) {
    return yield* refuse("that is only a subject. If it is a protocol for a log, pass it to main({ protocols })")
  }
  if (value.kind !== "log") return yield* refuse(`a service needs a log, and that is a ${value.kind} protocol`)
  if (value.reads === "none") return yield* refuse("a service needs linearizable reads, and that protocol claims none")
  if (service.protocol !== undefined) {
    return yield* refuse(`it runs on ${service.protocol.name}; name the service alone`)
  }
  if (service.needsWriteSets === true && bearsLies(value)) {
    return yield* refuse("there every replica runs the handlers, so their results must not change with a deploy")
  }
  const found = all.find(({ name }) => name === nameOn(service.name, value.name))
  return found ?? (yield* refuse("its subject chooses the protocol itself; make it with ofService"))
})

/** The subjects that the flags name, or the usual ones. */
export const named = Effect.fnUntraced(function* (options: Names) {
  const { all, usual } = yield* Choice
  const find = (kind: Subject["kind"], name: string) => {
    const found = all.find((subject) => subject.kind === kind && subject.name === subjectName(name, all))
    return found === undefined
      ? Team.find(usual.filter((subject) => subject.kind === kind), name)
      : Effect.succeed(found)
  }
  const protocol = Option.isSome(options.protocol) ? yield* find("protocol", options.protocol.value) : undefined
  const service = Option.isSome(options.service) ? yield* find("service", options.service.value) : undefined
  if (protocol === undefined) return service === undefined ? usual : [service]
  return service === undefined ? [protocol] : [protocol, yield* serviceOn(service, protocol, all)]
})
