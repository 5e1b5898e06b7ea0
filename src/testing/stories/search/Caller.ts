/**
 * Draws the calls of clients. Their keys, ids, amounts and callers are few and plain, and mostly come from what a story has
 * shown so far: in payloads, answers and states.
 *
 * @module
 */
import { Effect, Exit, Random, type Schema } from "effect"
import { memoize } from "effect/Function"
import { violated } from "../../../internal/invariant.ts"
import type { Procedure } from "../../../replicated/machine/service/Procedure.ts"
import type { Services } from "../../../serve/services.ts"
import { drawSamples, type Leaf, leavesOf, mapLeaves, type Samples } from "../../campaign/services/randomCalls.ts"
import type { Dice } from "../../faults/Dice.ts"
import { type Address, type Call, nameOf } from "../Step.ts"
import { fieldOf, type Row, type Waiting } from "../world/Contents.ts"
import { tamed } from "../world/Jobs.ts"
import { changesOf, contents, pathTo, type Reached, type World } from "../world/World.ts"
import { pick, pickFrom } from "./picks.ts"

/** A value, and the name under which it was seen, in lower case. */
type Seen = readonly [leaf: Leaf, field: string]

/** A procedure that clients can call. */
export interface Offer {
  readonly type: string
  readonly name: string
  readonly procedure: Procedure
  /** Keys and payloads that its Schemas allow. They give calls their shape, their flags and their tags. */
  readonly samples: ReadonlyArray<Schema.Json>
  /** What its middleware may provide. The same place stands for the same user everywhere. */
  readonly users: ReadonlyArray<Schema.JsonObject>
  /** The values at the bounds of the Schemas. */
  readonly bounds: ReadonlyArray<Seen>
}

const names = ["a", "b", "c", "d", "e", "f"]

const lowered = (leaves: ReadonlyArray<Seen>, unnamed: string): ReadonlyArray<Seen> =>
  leaves.map(([leaf, field]) => [leaf, (field || unnamed).toLowerCase()])

/** A user has the name of a key, so that an actor can belong to that user. */
const named = ({ service }: Samples["inputs"][number], user: Schema.JsonObject, place: number): Schema.JsonObject => {
  const admits = (json: Schema.Json) => typeof service.provided.decode(Object(json)) !== "string"
  return Object(tamed(user, () => [names[place] ?? "z", place + 1], admits))
}

/** The procedures of a type of actor. It dies if a Schema has no values that can be drawn. */
export const offersOf = Effect.fnUntraced(function* (service: Services[number]) {
  const drawn = yield* Effect.forEach([1, 2], (seed) => Random.withSeed(drawSamples([service]), seed))
  const bounds = lowered(drawn.flatMap((one) => one.bounds), "")
  const byProcedure = Map.groupBy(drawn.flatMap(({ inputs }) => inputs), ({ call }) => call.procedure)
  return Array.from(byProcedure, ([name, inputs]): Offer => {
    const [first = violated("a group is empty")] = inputs
    const users = [...new Set(inputs.flatMap((one) => one.users))].map((user, place) => named(first, user, place))
    const samples = inputs.map(({ call }) => call.payload)
    return { type: service.name, name, procedure: first.procedure, samples, users, bounds }
  })
})

/** A key that is no struct goes by the name of its type. */
const ofKey = ([type, key]: Address): ReadonlyArray<Seen> => lowered(leavesOf(key), type)

const ofRow = memoize(({ json, table }: Row): ReadonlyArray<Seen> =>
  lowered(leavesOf(json), table).map(([leaf, field]) => [leaf, field === "id" ? `${table.replace(/s$/, "")}id` : field])
)

const ofWaiting = memoize(({ payload, to }: Waiting) => [...ofKey(to), ...lowered(leavesOf(payload), "")])

/** What the last step has shown. */
const shownBy = memoize((world: Reached): ReadonlyArray<Seen> => {
  const { event, step } = world.last
  const rows = changesOf(world).flatMap(([, row]) => row === undefined ? [] : [...ofKey(row.actor), ...ofRow(row)])
  if (event._tag !== "Called" || step._tag !== "Call") return rows
  const { exit } = event
  const answer = exit._tag === "Died" ? null : exit._tag === "Success" ? exit.value : exit.error
  return [...ofKey(step.to), ...lowered(leavesOf(step.payload), ""), ...lowered(leavesOf(answer), "id"), ...rows]
})

/** Whether two fields may mean the same, as `order` and `orderid` do. */
const areAlike = (one: string, other: string): boolean =>
  one === other || (Math.min(one.length, other.length) > 1 && (one.includes(other) || other.includes(one)))

/** Larger numbers are reused only under their own name, since sums and products of them would overflow. */
const isSmall = (leaf: Leaf): boolean => typeof leaf === "string" || Math.abs(leaf) <= 100_000

/** The most refused values to remember for a procedure. */
const maxRefusals = 10_000

/** How many values are tried for a field, before it keeps the one of its sample. */
const maxTries = 6

const likelihoods = {
  /** A call goes to an actor that exists, or that a message is about to reach. */
  knownActor: 0.7,
  /** The values of a call that has failed are used again. */
  learnsFromFailure: 0.2,
  /** A number in a field with the name of a date is a date. */
  date: 0.6,
  /** A number is one more or one less than the one that was chosen. */
  offByOne: 0.1,
}

const isoDate = /^[-+]?\d{4,6}-\d\d-\d\dT.*Z$/

const dateField = /(date|deadline|until|time|[a-z]At|^at$|ends|expires|due)/

/** The values that the Schema of a procedure has refused, with their fields. A refusal is slow, so it is remembered. */
const refusals = memoize((_: Offer) => new Set<string>())

/** The clients of one run. Each run has its own mix of procedures and values, since one may undo what a bug in another needs. */
export class Caller {
  readonly #dice: Dice
  readonly #tags: ReadonlySet<unknown>
  /** Each offer as often as its weight says. */
  readonly #mix: ReadonlyArray<Offer>
  /** How many names and numbers are in use. */
  readonly #width: number
  readonly #numbers: ReadonlyArray<number>
  /** How likely a value is unusual, and a call repeats an earlier one. */
  readonly #habits: Readonly<Record<"odd" | "repeat", number>>
  readonly #seen: Array<Seen> = []
  readonly #calls: Array<Call> = []

  /** A text among `tags` is reused only under its own name, since a status is no key. */
  constructor(offers: ReadonlyArray<Offer>, tags: ReadonlySet<unknown>, from: World, dice: Dice) {
    this.#tags = tags
    this.#dice = dice
    const kept = dice.isDrawn(0.5) ? offers : dice.shuffled(offers).slice(0, 2 + dice.below(offers.length))
    this.#mix = kept.flatMap((offer) =>
      Array.from({ length: offer.procedure.isReadOnly ? 1 : dice.oneOf(4, 4, 12) }, () => offer)
    )
    this.#width = dice.oneOf(1, 2, 2, 3)
    this.#numbers = dice.oneOf([1], [1, 2], [1, 2, 3], [1, 2, 5, 10], [1, 10, 50, 100], [10, 100, 1000, 10_000])
    this.#habits = { odd: dice.oneOf(0, 0.03, 0.2), repeat: dice.oneOf(0.05, 0.05, 0.3) }
    for (const world of pathTo(from)) this.learn(world)
  }

  /** Notes what a step has shown, even if the story does not keep it. */
  learn(world: Reached): void {
    const { event, step } = world.last
    const hasFailed = event._tag === "Called" && event.exit._tag !== "Success"
    if (!hasFailed || this.#dice.isDrawn(likelihoods.learnsFromFailure)) this.#seen.push(...shownBy(world))
    if (step._tag === "Call" && changesOf(world).length > 0) this.#calls.push(step)
  }

  /** `undefined` if the program has nothing to call. */
  next(world: World): Call | undefined {
    const repeated = this.#dice.isDrawn(this.#habits.repeat) ? pick(this.#dice, this.#calls) : undefined
    const offer = pick(this.#dice, this.#mix)
    return repeated ?? (offer && this.#callOf(offer, world))
  }

  #callOf(offer: Offer, world: World): Call {
    const { rows, waiting } = contents(world)
    const sample = pick(this.#dice, offer.samples) ?? violated("an offer has no sample")
    const actors = [...rows.map(({ actor }) => actor), ...waiting.map(({ to }) => to)]
    const known = actors.filter(([type]) => type === offer.type)
    const existing = this.#dice.isDrawn(likelihoods.knownActor) ? pick(this.#dice, known) : undefined
    const withKey = (key: Schema.Json) => ({ key, payload: fieldOf(sample, "payload") })
    const key = existing?.[1] ?? this.#filled(offer, fieldOf(sample, "key"), withKey, [], world)
    const to = [offer.type, key] as const
    const owner = nameOf(to)
    const own = [
      ...rows.filter((row) => row.owner === owner).flatMap(ofRow),
      ...waiting.filter(({ from }) => nameOf(from) === owner).flatMap(ofWaiting),
    ]
    const payload = this.#filled(offer, fieldOf(sample, "payload"), (payload) => ({ key, payload }), own, world)
    const caller = this.#userOf(offer, owner)
    return { _tag: "Call", to, procedure: offer.name, payload, ...caller && { caller } }
  }

  /** Often one who has called this actor before. */
  #userOf({ users }: Offer, owner: string): Schema.JsonObject | undefined {
    if (users.length === 0) return undefined
    const callers = () => this.#calls.filter(({ to }) => nameOf(to) === owner).map(({ caller }) => caller)
    const usual = () => users.slice(0, this.#width)
    return pickFrom(this.#dice, callers, callers, usual, usual, () => users)
  }

  /** A part of a sample with other values, as far as the Schema allows. `own` is what its actor holds. */
  #filled(
    offer: Offer,
    part: Schema.Json,
    whole: (part: Schema.Json) => Schema.Json,
    own: ReadonlyArray<Seen>,
    { depth, nowMs }: World,
  ): Schema.Json {
    const refused = refusals(offer)
    let filled = part
    for (const [place, [drawn, name]] of leavesOf(part).entries()) {
      const field = (name || offer.type).toLowerCase()
      for (let tries = 0; tries < maxTries; tries++) {
        const value = this.#digits(drawn, tries) ?? this.#date(drawn, name, nowMs) ??
          this.#valueOf(offer, [drawn, field], own, depth)
        const trial = `${name} ${value}`
        if (refused.has(trial)) continue
        let index = 0
        const changed = mapLeaves(filled, (leaf) => index++ === place ? value : leaf)
        if (Exit.isSuccess(offer.procedure.payload.decode(whole(changed)))) {
          filled = changed
          break
        }
        if (typeof value === "string" && refused.size < maxRefusals) refused.add(trial)
      }
    }
    return filled
  }

  /** A small number for the last try at a field that refuses other texts than digits, as that of a BigInt does. */
  #digits(drawn: Leaf, tries: number): Leaf | undefined {
    const isBigInt = tries === maxTries - 1 && typeof drawn === "string" && /^-?\d+$/.test(drawn)
    return isBigInt ? `${pick(this.#dice, this.#numbers)}` : undefined
  }

  /** A date near the present, if the field seems to take one. */
  #date(drawn: Leaf, field: string, nowMs: number): Leaf | undefined {
    const seemsDate = typeof drawn === "string" ? isoDate.test(drawn) : dateField.test(field)
    if (!seemsDate || (typeof drawn === "number" && !this.#dice.isDrawn(likelihoods.date))) return undefined
    const dateMs = nowMs + this.#dice.oneOf(-60_000, 60_000, 3_600_000, 3_600_000, 86_400_000)
    return typeof drawn === "string" ? new Date(dateMs).toISOString() : dateMs
  }

  #valueOf({ bounds }: Offer, [drawn, field]: Seen, own: ReadonlyArray<Seen>, depth: number): Leaf {
    const dice = this.#dice
    const ofType = (all: ReadonlyArray<Seen>) => all.filter(([leaf]) => typeof leaf === typeof drawn)
    const alike = (all: ReadonlyArray<Seen>) =>
      ofType(all).filter(([, name]) => areAlike(name, field)).map(([leaf]) => leaf)
    const any = (all: ReadonlyArray<Seen>) =>
      ofType(all).map(([leaf]) => leaf).filter((leaf) => isSmall(leaf) && !this.#tags.has(leaf))
    if (dice.isDrawn(this.#habits.odd)) {
      const odd = () => typeof drawn === "string" ? [`new-${depth}`] : [0, -1, dice.spread(1, 100_000)]
      return pickFrom<Leaf>(dice, odd, () => alike(bounds)) ?? drawn
    }
    const recent = this.#seen.slice(-dice.oneOf(8, 40, 400))
    const plain = () => typeof drawn === "string" ? names.slice(0, this.#width) : this.#numbers
    const held = () => alike(own)
    const shown = () => alike(recent)
    // A source counts as often as it is listed.
    const sources = [held, held, held, shown, shown, plain, plain, plain, () => any(own), () => any(recent)]
    const value = pickFrom<Leaf>(dice, ...sources) ?? drawn
    return typeof value === "number" && dice.isDrawn(likelihoods.offByOne) ? value + dice.oneOf(-1, 1) : value
  }
}
