/**
 * A workload for any services. It has no checks of its own.
 *
 * @module
 */
import { Arbitrary, Context, Effect, Exit, Predicate, type Random, Schema } from "effect"
import { NodeId } from "../../../model/NodeId.ts"
import type { Procedure } from "../../../replicated/client/calls.ts"
import { Unavailable } from "../../../replicated/client/errors.ts"
import { ReplicatedClient } from "../../../replicated/client/ReplicatedClient.ts"
import { propsOf } from "../../../replicated/machine/annotations.ts"
import { compile, type Compiled, type Procedure as Handled } from "../../../replicated/machine/Procedure.ts"
import type { Values } from "../../../replicated/machine/Provided.ts"
import type * as ReplicatedService from "../../../replicated/ReplicatedService.ts"
import type * as messages from "../../../replicated/wire/messages.ts"
import { isArray } from "../../../trace/words.ts"
import { providing } from "./Suite.ts"
import type { Workload } from "./Workload.ts"

// ---------------------------------------------------------------------------------------------------------------------
// The strings and numbers in JSON. Calls refer to each other through them, as when one returns an id that another takes.

/** A value that may be an id. */
export type Leaf = string | number

/** Replaces each leaf but tags. `field` is the name under which it stands, or "". */
export const mapLeaves = (json: Schema.Json, replace: (leaf: Leaf, field: string) => Leaf, field = ""): Schema.Json => {
  if (json === null || typeof json === "boolean" || field === "_tag") return json
  if (typeof json !== "object") return replace(json, field)
  if (isArray(json)) return json.map((element) => mapLeaves(element, replace, field))
  return Object.fromEntries(Object.entries(json).map(([name, value]) => [name, mapLeaves(value, replace, name)]))
}

/** The leaves in their order, each with its field. */
export const leavesOf = (json: Schema.Json): ReadonlyArray<readonly [leaf: Leaf, field: string]> => {
  const leaves: Array<readonly [Leaf, string]> = []
  mapLeaves(json, (leaf, field) => {
    leaves.push([leaf, field])
    return leaf
  })
  return leaves
}

// ---------------------------------------------------------------------------------------------------------------------
// Chooses calls of any services: payloads that match their Schemas, mixed with values from earlier calls.

/** A call that clients may make. */
interface Input {
  readonly call: Procedure
  readonly service: Compiled
  readonly procedure: Handled
  /** What its middleware provides; `undefined` if it has none. */
  readonly provided: Values | undefined
}

/** How many payloads to draw for each procedure, and how large their strings and collections may be. */
export interface SampleOptions {
  readonly count: number
  readonly size: number
}

const sample = (schema: Schema.Top, sampling: SampleOptions, what: string) =>
  Effect.catchCause(
    Effect.suspend(() => Arbitrary.sampleEffect(Arbitrary.schema(schema), sampling)),
    () => Effect.die(new Error(`no ${what} can be drawn from its Schema; give the service a workload`)),
  )

/** Draws a few callers: what the middleware of a service might provide. */
const drawCallers = ({ name, provided = {} }: ReplicatedService.Any, service: Compiled, { size }: SampleOptions) => {
  const schemas = Object.fromEntries(Object.entries(provided).filter(([, schema]) => schema !== null))
  return Effect.map(
    sample(Schema.Struct(schemas), { count: 3, size }, `provided service of ${name}`),
    (drawn) =>
      drawn.map((services) => service.provided.encode(Context.makeUnsafe(new Map(Object.entries(Object(services)))))),
  )
}

/** Draws random requests to a service. */
export const drawInputs: (
  service: ReplicatedService.Any,
  sampling: SampleOptions,
) => Effect.Effect<ReadonlyArray<Input>> = Effect.fnUntraced(function* (definition, sampling) {
  const service = compile(definition)
  const callers = yield* drawCallers(definition, service, sampling)
  const inputs: Array<Input> = []
  for (const [name, rpc] of definition.rpcs.requests) {
    const [procedure, { middlewares, payloadSchema }] = [service.procedures.get(name), propsOf(rpc)]
    if (procedure === undefined) throw new Error(`${service.name}.${name} was not compiled`)
    for (const payload of yield* sample(payloadSchema, sampling, `payload of ${service.name}.${name}`)) {
      const call = { service: service.name, procedure: name, payload: procedure.payload.encode(payload) }
      const provided = middlewares.size > 0 ? callers[inputs.length % callers.length] : undefined
      inputs.push({ call, service, procedure, provided })
    }
  }
  return inputs
})

/** Values that go back into calls must not grow with each round, or they would overflow. */
const isSmall = (leaf: Leaf): boolean => typeof leaf === "string" ? leaf.length <= 64 : Math.abs(leaf) <= 1000

/** How many values to remember of each field, and of answers. */
const remembered = 6

/** Remembers the values in the latest calls that succeeded, because no Schema can draw an id that the service chose. */
export class RandomCaller {
  readonly inputs: ReadonlyArray<Input>
  readonly random: Random.Random
  readonly #ofFields = new Map<string, ReadonlyArray<Leaf>>()
  /** One list, or none if the services have no callers. */
  readonly #ofCallers: ReadonlyArray<ReadonlyArray<Leaf>>
  #ofAnswers: ReadonlyArray<Leaf> = []

  constructor(inputs: ReadonlyArray<Input>, random: Random.Random) {
    this.inputs = inputs
    this.random = random
    const ofCallers = inputs.flatMap(({ provided = null }) => leavesOf(provided).map(([leaf]) => leaf))
    this.#ofCallers = ofCallers.length === 0 ? [] : [[...new Set(ofCallers)]]
  }

  /** Each value of the call stays, or comes from a field of the same name, an answer or a caller. */
  next(): Input {
    const input = this.#pick(this.inputs)
    if (input === undefined) throw new Error("the service has no procedure to call")
    const payload = mapLeaves(input.call.payload, (drawn, field) => {
      const source = this.#pick([[drawn], this.#ofFields.get(field), this.#ofAnswers, ...this.#ofCallers]) ?? [drawn]
      return this.#pick(source.filter((leaf) => typeof leaf === typeof drawn)) ?? drawn
    })
    return Exit.isSuccess(input.procedure.payload.decode(payload))
      ? { ...input, call: { ...input.call, payload } }
      : input
  }

  learn({ call, procedure: { isReadOnly } }: Input, exit: messages.Exit): void {
    if (exit._tag !== "Success") return
    const answered = leavesOf(exit.value).filter(([leaf]) => isSmall(leaf))
    for (const [leaf, field] of [...isReadOnly ? [] : leavesOf(call.payload), ...answered]) {
      this.#ofFields.set(field, [...this.#ofFields.get(field) ?? [], leaf].slice(-remembered))
    }
    if (!isReadOnly) this.#ofAnswers = [...this.#ofAnswers, ...answered.map(([leaf]) => leaf)].slice(-remembered)
  }

  #pick<A>(all: ReadonlyArray<A>): A | undefined {
    return all[Math.floor(this.random.nextDoubleUnsafe() * all.length)]
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The workload.

const tagOf = (error: unknown): unknown => Predicate.hasProperty(error, "_tag") ? error._tag : error

/**
 * Whether an answer is of the kind with which a full node refuses this call. A handler may fail in the same way. It
 * always runs `whenFull`, so that a defect there shows on any day.
 */
export const mayBeRefusal = ({ procedures }: Compiled, call: Procedure, exit: messages.Exit): boolean => {
  const procedure = procedures.get(call.procedure)
  if (procedure?.whenFull === undefined) return false
  const payload = procedure.payload.decode(call.payload)
  if (Exit.isFailure(payload)) return false
  const refusal = procedure.whenFull(payload.value, { node: NodeId.make("a"), keptBytes: 1, mostBytes: 1 })
  const error = refusal === undefined ? undefined : procedure.error.encode(refusal)
  return error !== undefined && exit._tag === "Failure" && tagOf(error) === tagOf(exit.error)
}

const full = () => new Unavailable({ problem: "a node is full" })

/** Clients send what the caller chooses. After the restart of all nodes, one also tries every read. */
export const randomCalls = (caller: RandomCaller): Workload => {
  const ask = Effect.fnUntraced(function* (input: Input) {
    const { procedure, provided, service } = input
    const call = providing(input.call, provided)
    const client = yield* ReplicatedClient
    const exit = procedure.isReadOnly
      ? (yield* client.query(call, "linearizable")).exit
      : yield* Effect.filterOrFail(client.call(call), (exit) => !mayBeRefusal(service, call, exit), full)
    caller.learn(input, exit)
  })
  const act = Effect.suspend(() => ask(caller.next()))
  const readAll = Effect.forEach(caller.inputs.filter(({ procedure }) => procedure.isReadOnly), ask)
  return { act: () => act, look: () => Effect.andThen(act, readAll), verdict: () => [] }
}
