/**
 * Chooses calls of any services: payloads that match their Schemas, mixed with values from earlier calls.
 *
 * @module
 */
import { Arbitrary, Effect, Exit, type Random } from "effect"
import type * as Rpc from "effect/rpc/Rpc"
import type { Procedure } from "../../../replicated/client/Command.ts"
import { compile, type Compiled, type Procedure as Handled } from "../../../replicated/machine/Procedure.ts"
import type * as ReplicatedService from "../../../replicated/ReplicatedService.ts"
import type * as messages from "../../../replicated/wire/messages.ts"
import { type Leaf, leavesOf, mapLeaves } from "./leaves.ts"

/** A call that clients may make. */
export interface Input {
  readonly call: Procedure
  readonly service: Compiled
  readonly procedure: Handled
}

/** How many payloads to draw for each procedure, and how large their strings and collections may be. */
export interface Variety {
  readonly count: number
  readonly size: number
}

/** Draws random requests to a service. */
export const drawInputs: (service: ReplicatedService.Any, variety: Variety) => Effect.Effect<ReadonlyArray<Input>> =
  Effect.fnUntraced(
    function* (definition, variety) {
      const service = compile(definition)
      const inputs: Array<Input> = []
      for (const [name, procedure] of service.procedures) {
        // A procedure of `ReplicatedService.make` always has these properties.
        const { payloadSchema } = definition.rpcs.requests.get(name) as Rpc.AnyWithProps
        const drawn = yield* Effect.catchCause(
          Effect.suspend(() => Arbitrary.sampleEffect(Arbitrary.schema(payloadSchema), variety)),
          () =>
            Effect.die(new Error(`no payload of ${service.name}.${name} can be drawn; give the service a workload`)),
        )
        for (const payload of drawn) {
          const call = { service: service.name, procedure: name, payload: procedure.payload.encode(payload) }
          inputs.push({ call, service, procedure })
        }
      }
      return inputs
    },
  )

/** Values that go back into calls must not grow with each round, or they would overflow. */
const isSmall = (leaf: Leaf): boolean => typeof leaf === "string" ? leaf.length <= 64 : Math.abs(leaf) <= 1000

/** How many values to remember of each field, and of answers. */
const remembered = 6

/** Remembers the values in the latest calls that succeeded, because no Schema can draw an id that the service chose. */
export class RandomCaller {
  readonly inputs: ReadonlyArray<Input>
  readonly random: Random.Random
  readonly #ofFields = new Map<string, ReadonlyArray<Leaf>>()
  #ofAnswers: ReadonlyArray<Leaf> = []

  constructor(inputs: ReadonlyArray<Input>, random: Random.Random) {
    this.inputs = inputs
    this.random = random
  }

  /** Each value of the call stays, or comes from a field of the same name, or from an answer. */
  next(): Input {
    const input = this.#pick(this.inputs)
    if (input === undefined) throw new Error("the service has no procedure to call")
    const payload = mapLeaves(input.call.payload, (drawn, field) => {
      const source = this.#pick([[drawn], this.#ofFields.get(field), this.#ofAnswers]) ?? [drawn]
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
