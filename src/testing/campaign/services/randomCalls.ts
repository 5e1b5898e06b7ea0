/**
 * A workload for any services. It has no checks of its own.
 *
 * @module
 */
import { Arbitrary, Context, Effect, Exit, Predicate, Random, Result, Schema } from "effect"
import { resultProcedureOf } from "../../../actors/admin.ts"
import type { StandIn } from "../../../actors/jobs/StandIn.ts"
import { invariant } from "../../../internal/invariant.ts"
import { NodeId } from "../../../model/NodeId.ts"
import type { Procedure } from "../../../replicated/client/calls.ts"
import { Unavailable } from "../../../replicated/client/errors.ts"
import { ReplicatedClient } from "../../../replicated/client/ReplicatedClient.ts"
import { keysOf, keysOfService, propsOf } from "../../../replicated/machine/service/annotations.ts"
import { compile, type Compiled, type Procedure as Handled } from "../../../replicated/machine/service/Procedure.ts"
import type { Values } from "../../../replicated/machine/callers/Provided.ts"
import type * as ReplicatedService from "../../../replicated/ReplicatedService.ts"
import type * as messages from "../../../replicated/wire/messages.ts"
import type { Services } from "../../../serve/services.ts"
import { isArray } from "../../../trace/words.ts"
import { Dice } from "../../faults/Dice.ts"
import { straddling } from "../knobs.ts"
import { jobOf } from "./jobs.ts"
import { providing } from "./Suite.ts"
import type { Workload } from "./Workload.ts"

// ---------------------------------------------------------------------------------------------------------------------
// The strings and numbers in JSON. Calls refer to each other through them, as when one returns an id that another takes.

/** A value that may be an id. */
export type Leaf = string | number

type Leaves = ReadonlyArray<readonly [leaf: Leaf, field: string]>

/** Replaces each leaf but tags. `field` is the name under which it stands, or "". */
export const mapLeaves = (json: Schema.Json, replace: (leaf: Leaf, field: string) => Leaf, field = ""): Schema.Json => {
  if (json === null || typeof json === "boolean" || field === "_tag") return json
  if (typeof json !== "object") return replace(json, field)
  if (isArray(json)) return json.map((element) => mapLeaves(element, replace, field))
  return Object.fromEntries(Object.entries(json).map(([name, value]) => [name, mapLeaves(value, replace, name)]))
}

/** The leaves in their order, each with its field. */
export const leavesOf = (json: Schema.Json): Leaves => {
  const leaves: Array<readonly [Leaf, string]> = []
  mapLeaves(json, (leaf, field) => {
    leaves.push([leaf, field])
    return leaf
  })
  return leaves
}

// ---------------------------------------------------------------------------------------------------------------------
// What the Schemas and the initial states of services say about their calls.

/** A call of a procedure. */
export interface Input {
  readonly call: Procedure
  readonly service: Compiled
  readonly procedure: Handled
  /** What its middleware provides; `undefined` if it has none. */
  readonly provided: Values | undefined
  /** All that its middleware may provide. The same place stands for the same user in every service. */
  readonly users: ReadonlyArray<Values>
}

/** How many payloads to draw for each procedure, and how many users. */
const [payloadCount, userCount] = [24, 3]

/** Strings and collections are short. */
const sample = (schema: Schema.Top, options: Arbitrary.SampleOptions, what: string) =>
  Effect.catchCause(
    Effect.suspend(() => Arbitrary.sampleEffect(Arbitrary.schema(schema), { size: 4, ...options })),
    () => Effect.die(new Error(`no ${what} can be drawn from its Schema; give the service a workload`)),
  )

/** Draws what the middleware of a service might provide. With one seed, services get equal values from equal Schemas. */
const drawUsers = Effect.fnUntraced(function* ({ name, provided = {} }: ReplicatedService.Any, seed: number) {
  const users = Array.from({ length: userCount }, () => new Map<string, unknown>())
  for (const [key, schema] of Object.entries(provided).filter(([, schema]) => schema !== null)) {
    const drawn = yield* sample(schema, { count: userCount, seed: `${seed} ${key}` }, `provided service of ${name}`)
    users.forEach((user, index) => user.set(key, drawn[index]))
  }
  return users.map((user) => Context.makeUnsafe(user))
})

/** Draws calls of the procedures that clients reach, and of those that take the results of jobs. */
const drawInputs = Effect.fnUntraced(function* (definition: ReplicatedService.Any, seed: number) {
  const service = compile(definition)
  const all = (yield* drawUsers(definition, seed)).map((user) => service.provided.encode(user))
  const inputs: Array<Input> = []
  for (const [name, rpc] of definition.rpcs.requests) {
    const [procedure, { middlewares, payloadSchema }] = [service.procedures.get(name), propsOf(rpc)]
    if (procedure === undefined) throw new Error(`${service.name}.${name} was not compiled`)
    const isSynods = keysOf(rpc) !== keysOfService(definition)
    if (isSynods || (procedure.access === "handlers" && jobOf(rpc) === undefined)) continue
    const users = middlewares.size > 0 ? all : []
    for (const payload of yield* sample(payloadSchema, { count: payloadCount }, `payload of ${service.name}.${name}`)) {
      const call = { service: service.name, procedure: name, payload: procedure.payload.encode(payload) }
      inputs.push({ call, service, procedure, users, provided: users[inputs.length % userCount] })
    }
  }
  return inputs
})

/** A larger bound is that of a type, and sums near it would overflow. A longer string would only slow a day down. */
const [maxBound, maxLength] = [2 ** 32, 1024]

/** The values at the bounds that a JSON Schema declares, and beside them. */
const boundsIn = (schema: unknown, field = ""): Leaves =>
  !Predicate.isObjectKeyword(schema) ? [] : Object.entries(schema).flatMap(([keyword, value]): Leaves => {
    if (keyword === "properties") return Object.entries(Object(value)).flatMap(([name, part]) => boundsIn(part, name))
    if (typeof value !== "number") return boundsIn(value, field)
    if (keyword.endsWith("Length")) return value <= maxLength ? [["a".repeat(value), field]] : []
    const isBound = /(min|max)imum$/i.test(keyword) && Math.abs(value) <= maxBound
    return isBound ? [value, value, value - 1, value + 1].map((bound) => [bound, field]) : []
  })

/** Not every Schema has a JSON Schema. */
const boundsOf = ({ rpcs }: ReplicatedService.Any): Leaves =>
  [...rpcs.requests.values()].flatMap((rpc) =>
    boundsIn(Result.getOrUndefined(Result.try(() => Schema.toJsonSchemaDocument(propsOf(rpc).payloadSchema))))
  )

/** Values that go back into calls must not grow with each round, or they would overflow. */
const isSmall = ([leaf]: Leaves[number]): boolean =>
  typeof leaf === "string" ? leaf.length <= 64 : Math.abs(leaf) <= 100_000

/** What callers choose from. */
export interface Samples {
  readonly inputs: ReadonlyArray<Input>
  /** Calls that bring the results of jobs. No client may make them. */
  readonly results: ReadonlyArray<Procedure>
  readonly bounds: Leaves
  /** The values in the initial states, and in what middleware provides. */
  readonly known: Leaves
  /** Callers have random numbers of their own, so that the faults of the day do not change them. */
  readonly dice: Dice
}

/** Only its stand-in knows which results a job can have, so none are drawn for the jobs that have one. */
export const drawSamples = Effect.fnUntraced(
  function* (services: Services, standIns: ReadonlyArray<StandIn> = []): Effect.fn.Return<Samples> {
    const known = new Set(standIns.map(({ job }) => resultProcedureOf(job.name)))
    const seed = yield* Random.nextInt
    const drawn = (yield* Effect.forEach(services, (service) => drawInputs(service, seed))).flat()
    const inputs = drawn.filter(({ procedure }) => procedure.access !== "handlers")
    // Without any actor, the state holds only what is Synod's own.
    const plain = services.filter((service) => keysOfService(service) === undefined).map((service) => compile(service))
    const states = plain.map(({ initial, state }) => state.encode(initial))
    return {
      inputs,
      results: drawn.filter(({ procedure }) => procedure.access === "handlers").map(({ call }) => call)
        .filter(({ procedure }) => !known.has(procedure)),
      bounds: services.flatMap(boundsOf),
      known: leavesOf([...states, ...new Set(inputs.map(({ provided = null }) => provided))]).filter(isSmall),
      dice: new Dice(yield* Random.withSeed(Effect.service(Random.Random), seed)),
    }
  },
)

// ---------------------------------------------------------------------------------------------------------------------
// Chooses calls that meet on the same few rows. Each caller has its own values and its own mix of procedures, since one
// procedure may undo what a bug in another needs (Groce et al., "Swarm testing", ISSTA 2012).

/** A call that has been answered. No Schema can draw an id that the service chose, or the amount that is left. */
interface Exchange {
  /** The place of its user, or -1 if it had none. */
  readonly user: number
  readonly asked: Leaves
  readonly answered: Leaves
}

/** How many exchanges a caller remembers, and how many values it tries for a field before it keeps the drawn one. */
const [remembered, maxTries] = [8, 3]

/** The leaves that could stand in the place of this one: those of its type, and of its field if that is given. */
const like = (leaves: Leaves, drawn: Leaf, field?: string): ReadonlyArray<Leaf> =>
  leaves.filter(([leaf, own]) => typeof leaf === typeof drawn && own === (field ?? own)).map(([leaf]) => leaf)

/** Chooses one call after another, and learns from their answers. */
export class RandomCaller {
  readonly samples: Samples
  /** The inputs of each procedure, as often as its weight says. */
  readonly #mix: ReadonlyArray<ReadonlyArray<Input>>
  /** How many values a field has. */
  readonly #width: number
  /** How likely a value is new, a call follows up on an earlier one, and a field takes the string of another or a long one. */
  readonly #likelihoods: Readonly<Record<"fresh" | "followUp" | "shared" | "long", number>>
  readonly #values: Array<Leaves[number]> = []
  #exchanges: ReadonlyArray<Exchange> = []
  /** The last two writes that returned something, which is often the id of a new row. */
  #results: ReadonlyArray<Exchange> = []
  /** The latest success of each procedure. A call that is hard to get right shows the way to those like it. */
  readonly #successes = new Map<Handled, Exchange>()

  constructor(samples: Samples, procedures: "all" | "some") {
    const { dice, inputs } = this.samples = samples
    const all = [...Map.groupBy(inputs, ({ procedure }) => procedure).values()]
    const kept = procedures === "all" ? all.length : 2 + dice.below(all.length)
    this.#mix = dice.shuffled(all).slice(0, kept).flatMap((own) =>
      Array.from({ length: dice.oneOf(1, 1, 3) }, () => own)
    )
    this.#width = dice.oneOf(1, 2, 2, 3, 5)
    this.#likelihoods = {
      fresh: procedures === "all" ? dice.oneOf(0.1, 0.3) : dice.oneOf(0, 0, 0.1, 0.5),
      followUp: dice.oneOf(0.3, 0.5, 0.8),
      shared: dice.oneOf(0.2, 0.9),
      long: procedures === "all" ? dice.oneOf(0, 0.1) : 0,
    }
  }

  /** Fills an input with this caller's values, as far as its Schema allows. */
  next(input: Input | undefined = this.#pickFrom(...this.#mix)): Input {
    invariant(input !== undefined, "the service has no procedure to call")
    const { call, procedure, users } = input
    const { dice } = this.samples
    const earlier = dice.isDrawn(this.#likelihoods.followUp) ? this.#earlier(input) : undefined
    let { payload } = call
    for (const [place, [drawn, field]] of leavesOf(payload).entries()) {
      for (let tries = dice.isDrawn(this.#likelihoods.fresh) ? 0 : maxTries; tries > 0; tries--) {
        const value = (earlier && this.#takenFrom(earlier, drawn, field)) ?? this.#long(drawn) ??
          this.#usual(drawn, field)
        let index = 0
        const changed = mapLeaves(payload, (leaf) => index++ === place ? value : leaf)
        if (Exit.isFailure(procedure.payload.decode(changed))) continue
        if (like(this.#values, drawn, field).length < this.#width) this.#values.push([value, field])
        payload = changed
        break
      }
    }
    const sameUser = earlier !== undefined && dice.isDrawn(0.8) ? users[earlier.user] : undefined
    return { ...input, call: { ...call, payload }, provided: sameUser ?? input.provided }
  }

  learn({ call, procedure, provided, users }: Input, exit: messages.Exit): void {
    if (exit._tag === "Died") return
    const answered = leavesOf(exit._tag === "Success" ? exit.value : exit.error).filter(isSmall)
    const exchange = { user: users.findIndex((user) => user === provided), asked: leavesOf(call.payload), answered }
    this.#exchanges = [...this.#exchanges, exchange].slice(-remembered)
    if (exit._tag === "Success") this.#successes.set(procedure, exchange)
    if (exit._tag === "Failure" || procedure.isReadOnly || answered.length === 0) return
    this.#results = [...this.#results, exchange].slice(-2)
  }

  /** The exchange on which a call follows up. */
  #earlier({ service }: Input): Exchange | undefined {
    const own = [...service.procedures.values()].flatMap((procedure) => this.#successes.get(procedure) ?? [])
    return this.#pickFrom(this.#exchanges, this.#results, [...this.#successes.values()], own)
  }

  /** Mostly a value of the same field. A number may be off by one. */
  #takenFrom({ answered, asked }: Exchange, drawn: Leaf, field: string): Leaf | undefined {
    const { dice } = this.samples
    const [named, other] = [like([...asked, ...answered], drawn, field), like(answered, drawn)]
    const value = this.#pickFrom(
      named,
      named,
      named,
      other,
      dice.isDrawn(named.length === 0 && typeof drawn === "string" ? 0.7 : 0.3)
        ? like(asked.filter(isSmall), drawn)
        : [],
    )
    return typeof value === "number" && dice.isDrawn(0.15) ? value + dice.oneOf(-1, 1) : value
  }

  #long(drawn: Leaf): Leaf | undefined {
    const { dice } = this.samples
    return typeof drawn === "string" && dice.isDrawn(this.#likelihoods.long) ? straddling(drawn, dice) : undefined
  }

  /** One of the few values of a field, or a candidate while it has too few. */
  #usual(drawn: Leaf, field: string): Leaf {
    const { bounds, dice, known } = this.samples
    const own = like(this.#values, drawn, field)[dice.below(this.#width)]
    if (own !== undefined) return own
    const named = [known, known, bounds].map((leaves) => like(leaves, drawn, field))
    if (typeof drawn === "number") return this.#pickFrom(...named, [drawn], [1, 2], [-1, 0, 1, 2, 3]) ?? drawn
    const ofOthers = like(this.#values.filter(([, other]) => other !== field), drawn)
    const isShared = ofOthers.length > 0 && dice.isDrawn(this.#likelihoods.shared)
    return this.#pickFrom(...named, like(known, drawn), isShared ? ofOthers : [drawn]) ?? drawn
  }

  /** Picks a list that is not empty, and then one of its elements. */
  #pickFrom<A>(...lists: ReadonlyArray<ReadonlyArray<A>>): A | undefined {
    const { dice } = this.samples
    const filled = lists.filter(({ length }) => length > 0)
    const list = filled[dice.below(filled.length)]
    return list?.[dice.below(list.length)]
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
  const reads = caller.samples.inputs.filter(({ procedure }, index) => procedure.isReadOnly && index % 4 === 0)
  const readAll = Effect.forEach(reads, (read) => ask(caller.next(read)))
  return { act: () => act, look: () => Effect.andThen(act, readAll), verdict: () => [] }
}
