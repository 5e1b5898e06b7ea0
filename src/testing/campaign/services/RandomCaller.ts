/**
 * Chooses calls of any services: payloads that match their Schemas, mixed with values from earlier calls.
 *
 * @module
 */
import { Arbitrary, Context, Effect, Exit, type Random, Schema } from "effect"
import type { Procedure } from "../../../replicated/client/Command.ts"
import { propsOf } from "../../../replicated/machine/Middleware.ts"
import { compile, type Compiled, type Procedure as Handled } from "../../../replicated/machine/Procedure.ts"
import type { Values } from "../../../replicated/machine/Provided.ts"
import type * as ReplicatedService from "../../../replicated/ReplicatedService.ts"
import type * as messages from "../../../replicated/wire/messages.ts"
import { type Leaf, leavesOf, mapLeaves } from "./leaves.ts"

/** A call that clients may make. */
export interface Input {
  readonly call: Procedure
  readonly service: Compiled
  readonly procedure: Handled
  /** What its middleware provides; `undefined` if it has none. */
  readonly provided: Values | undefined
}

/** How many payloads to draw for each procedure, and how large their strings and collections may be. */
export interface Variety {
  readonly count: number
  readonly size: number
}

const sample = (schema: Schema.Top, variety: Variety, what: string) =>
  Effect.catchCause(
    Effect.suspend(() => Arbitrary.sampleEffect(Arbitrary.schema(schema), variety)),
    () => Effect.die(new Error(`no ${what} can be drawn from its Schema; give the service a workload`)),
  )

/** Draws a few callers: what the middleware of a service might provide. */
const drawCallers = ({ name, provided = {} }: ReplicatedService.Any, service: Compiled, { size }: Variety) => {
  const schemas = Object.fromEntries(Object.entries(provided).filter(([, schema]) => schema !== null))
  return Effect.map(
    sample(Schema.Struct(schemas), { count: 3, size }, `provided service of ${name}`),
    (drawn) =>
      drawn.map((services) => service.provided.encode(Context.makeUnsafe(new Map(Object.entries(Object(services)))))),
  )
}

/** Draws random requests to a service. */
export const drawInputs: (service: ReplicatedService.Any, variety: Variety) => Effect.Effect<ReadonlyArray<Input>> =
  Effect.fnUntraced(function* (definition, variety) {
    const service = compile(definition)
    const callers = yield* drawCallers(definition, service, variety)
    const inputs: Array<Input> = []
    for (const [name, rpc] of definition.rpcs.requests) {
      const [procedure, { middlewares, payloadSchema }] = [service.procedures.get(name), propsOf(rpc)]
      if (procedure === undefined) throw new Error(`${service.name}.${name} was not compiled`)
      for (const payload of yield* sample(payloadSchema, variety, `payload of ${service.name}.${name}`)) {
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
