/**
 * A workload for any service. Clients send random requests that match its Schemas. The model is the service itself: its
 * handlers, called one after another on a single state, without replication.
 *
 * @module
 */
import { Arbitrary, Cause, Effect, Exit, Option, Predicate, Random, Schema } from "effect"
import type * as Rpc from "effect/rpc/Rpc"
import { type Model, refused } from "../../checking/mod.ts"
import { messageOf } from "../../../internal/messageOf.ts"
import { NodeId } from "../../../model/NodeId.ts"
import { Unavailable } from "../../../replicated/client/errors.ts"
import { ReplicatedClient } from "../../../replicated/client/ReplicatedClient.ts"
import * as messages from "../../../replicated/wire/messages.ts"
import { EntryContext } from "../../../replicated/machine/EntryContext.ts"
import { compile, type Compiled, type Procedure } from "../../../replicated/machine/Procedure.ts"
import type * as ReplicatedService from "../../../replicated/ReplicatedService.ts"
import * as ServiceState from "../../../replicated/machine/State.ts"
import { words } from "../../../trace/words.ts"
import { Operations } from "./Operations.ts"
import type { MakeWorkload } from "./Workload.ts"

/** A call, with its payload as JSON. */
interface Input {
  readonly procedure: string
  readonly payload: Schema.Json
}

/** A state of the service, and the index of its next change. */
interface State {
  readonly value: unknown
  readonly index: number
}

/** A model, and whether its answers depend on the time of a call, which the model cannot know. */
export interface ServiceModel {
  readonly model: Model<State, Input, messages.Exit>
  readonly dependsOnTime: () => boolean
}

const textOf = (value: unknown): string => JSON.stringify(value)

/** Runs a procedure on a state at a given time. Returns the next state and the answer. */
const run = (
  service: Compiled,
  { error, handle, payload, success }: Procedure,
  { index, value }: State,
  asked: Schema.Json,
  at: number,
) => {
  const context = new EntryContext()
  context.set(at, at, at)
  const decoded = payload.decode(asked)
  const handled = (state: unknown) =>
    Exit.isSuccess(decoded) ? context.run(() => handle(state, decoded.value, { index })) : Exit.failCause(decoded.cause)
  // A handler that changes its state in place is a defect, which the replicas report.
  const { exit } = ServiceState.run(service, value, handled, () => {})
  const died = (defect: string) => ({ next: { value, index }, answer: { _tag: "Died", defect } as messages.Exit })
  if (Exit.isSuccess(exit)) {
    const [next, result, changes = []] = exit.value
    try {
      const answer: messages.Exit = { _tag: "Success", value: success.encode(result) }
      const kept = next === value ? value : ServiceState.keep(service, next, value)
      return { next: { value: kept, index: index + (changes.length > 0 ? 1 : 0) }, answer }
    } catch (defect) {
      return died(messageOf(defect))
    }
  }
  const failure = Cause.findErrorOption(exit.cause)
  if (Option.isNone(failure)) return died(Cause.pretty(exit.cause))
  const answer: messages.Exit = { _tag: "Failure", error: error.encode(failure.value) }
  return { next: { value, index }, answer }
}

const answerInWords = (exit: messages.Exit | undefined): string => {
  if (exit === undefined) return "?"
  if (exit._tag === "Success") return words(exit.value)
  return exit._tag === "Failure" ? `fails with ${words(exit.error)}` : `dies of ${exit.defect}`
}

/** Makes the model of a service from its own handlers. */
export const modelOf = (service: Compiled): ServiceModel => {
  const { deadlines, initial, keep, name, procedures, release, state: edge } = service
  let dependsOnTime = deadlines !== undefined
  const procedureOf = (name: string): Procedure => {
    const procedure = procedures.get(name)
    if (procedure === undefined) throw new Error(`there is no procedure "${name}"`)
    return procedure
  }
  const keyOf = ({ index, value }: State) => `${index} ${textOf(edge.encode(value))}`
  return {
    dependsOnTime: () => dependsOnTime,
    model: {
      name: `${name}, checked against its own handlers`,
      input: Schema.Struct({ procedure: Schema.String, payload: Schema.Json }),
      output: messages.Exit,
      initial: { value: keep(release(initial)), index: 1 },
      step: (state, { payload, procedure: name }, output) => {
        const procedure = procedureOf(name)
        const { answer, next } = run(service, procedure, state, payload, 0)
        const later = run(service, procedure, state, payload, 1)
        if (textOf(answer) !== textOf(later.answer) || keyOf(next) !== keyOf(later.next)) dependsOnTime = true
        return output === undefined || textOf(answer) === textOf(output) ? [next] : refused
      },
      key: keyOf,
      describe: ({ payload, procedure }, output) =>
        `${procedure}${payload === null ? "" : ` ${words(payload)}`}: ${answerInWords(output)}`,
      show: ({ value }) => textOf(edge.encode(value)),
      isRead: ({ procedure }) => procedureOf(procedure).isReadOnly,
    },
  }
}

/** How many payloads to draw for each procedure. There are few, so that calls meet on the same objects. */
const payloads = 6

/** Draws random requests to a service. */
const drawInputs = (service: ReplicatedService.Any, { procedures }: Compiled): Effect.Effect<ReadonlyArray<Input>> =>
  Effect.map(
    Effect.forEach(service.rpcs.requests, ([procedure, rpc]) => {
      // A procedure of `ReplicatedService.make` always has these properties.
      const { payloadSchema } = rpc as Rpc.AnyWithProps
      const drawn = Arbitrary.sampleEffect(Arbitrary.schema(payloadSchema), { count: payloads, size: 2 })
      return Effect.map(
        Effect.mapError(drawn, () => new Error(`no payload of ${service.name}.${procedure} can be drawn`)),
        (all) =>
          all.map((payload) => ({ procedure, payload: procedures.get(procedure)?.payload.encode(payload) ?? null })),
      )
    }),
    (inputs) => inputs.flat(),
  ).pipe(Effect.orDie)

const tagOf = (error: unknown): unknown => Predicate.hasProperty(error, "_tag") ? error._tag : error

/** Whether an answer is of the kind with which a full node refuses this call. No handler has run then. */
const isRefusal = ({ procedures }: Compiled, input: Input, exit: messages.Exit): boolean => {
  const procedure = procedures.get(input.procedure)
  if (exit._tag !== "Failure" || procedure?.whenFull === undefined) return false
  const payload = procedure.payload.decode(input.payload)
  if (Exit.isFailure(payload)) return false
  const refusal = procedure.whenFull(payload.value, { node: NodeId.make("a"), keptBytes: 1, mostBytes: 1 })
  return refusal !== undefined && tagOf(procedure.error.encode(refusal)) === tagOf(exit.error)
}

const full = () => new Unavailable({ problem: "a node is full" })

/** A workload for any service. It is checked only if its answers depend on nothing but its state and the requests. */
export const randomCalls = (service: ReplicatedService.Any): MakeWorkload => (stage) => {
  const compiled = compile(service)
  const { dependsOnTime, model } = modelOf(compiled)
  const operations = new Operations(model)
  const ask = (client: string, input: Input) =>
    Effect.flatMap(ReplicatedClient, ({ call, query }) => {
      const procedure = { service: service.name, ...input }
      const asked = model.isRead(input)
        ? Effect.map(query(procedure, "linearizable"), ({ exit }) => exit)
        : Effect.filterOrFail(call(procedure), (exit) => !isRefusal(compiled, input, exit), full)
      const checked = Effect.tap(asked, (exit) =>
        Effect.sync(() => {
          if (exit._tag === "Died") stage.violated(model.describe(input, exit))
        }))
      return operations.note(client, input, checked)
    })
  let inputs: ReadonlyArray<Input> | undefined
  const inputsOfDay = Effect.suspend(() =>
    inputs === undefined
      ? Effect.tap(drawInputs(service, compiled), (drawn) => Effect.sync(() => inputs = drawn))
      : Effect.succeed(inputs)
  )
  return {
    act: (client) =>
      Effect.flatMap(
        inputsOfDay,
        (inputs) => Effect.flatMap(Effect.orDie(Random.choice(inputs)), (input) => ask(client, input)),
      ),
    look: (client) =>
      Effect.flatMap(
        inputsOfDay,
        (inputs) => Effect.forEach(inputs.filter(model.isRead), (input) => ask(client, input), { discard: true }),
      ),
    verdict: () => {
      const violations = operations.verdict()
      return dependsOnTime() ? [] : violations
    },
    told: () => operations.told(),
  }
}
