/**
 * Tells whether a step has reached something new. It sees a row only as its shape: its tags and flags, the rough size of its
 * numbers and lists, and which number is larger than which. Keys and other free text do not count.
 *
 * @module
 */
import { Number, Schema, SchemaAST } from "effect"
import { memoize } from "effect/Function"
import { propsOf } from "../../../replicated/machine/service/annotations.ts"
import { reachableFrom } from "../../../replicated/machine/service/schemaParts.ts"
import type { Services } from "../../../serve/services.ts"
import { isArray } from "../../../trace/words.ts"
import { foldNumber, foldValue } from "../../search/Digest.ts"
import { kindOf, nameOf, placeOf, type Step } from "../Step.ts"
import type { Row, Waiting } from "../world/Contents.ts"
import { contents, type Reached, type World } from "../world/World.ts"

/** Counts up to three exactly, and then only says whether there are more. */
const few = (count: number): number => Math.min(count, 3)

/** A digest of digests, whatever their order. Many equal ones count as a few. */
const ofBag = (digests: ReadonlyArray<number>): number => {
  const counts = new Map<number, number>()
  for (const digest of digests) counts.set(digest, (counts.get(digest) ?? 0) + 1)
  return Number.sumAll(counts.entries().map(([digest, count]) => foldNumber(foldNumber(1, digest), few(count)))) | 0
}

/** The texts that the Schemas of a service name, such as the values of a status. */
const tagsOf = ({ rpcs, state }: Services[number]): ReadonlyArray<unknown> => {
  const schemas = [state, ...rpcs.requests.values().map((rpc) => propsOf(rpc).payloadSchema)]
  const parts = schemas.flatMap((schema) => [...reachableFrom(SchemaAST.toEncoded(Schema.toCodecJson(schema).ast))])
  return parts.filter(SchemaAST.isLiteral).map(({ literal }) => literal)
}

/** The shapes of an actor. */
interface Shape {
  readonly rows: number
  /** Of its rows without the sizes of their numbers. */
  readonly outline: number
  /** Of the work that waits for it, or comes from it. */
  readonly waiting: number
}

type Shapes = ReadonlyMap<string, Shape>

/** What a step has reached, from the coarsest view to the finest. */
export interface Signatures {
  /** The outline of its actor. */
  readonly outline: number
  /** How its actor has changed. */
  readonly change: number
  /** Its actor beside the sender, and beside its waiting work. */
  readonly local: ReadonlyArray<number>
  /** All actors together. */
  readonly whole: number
}

export class Novelty {
  /** The texts that the Schemas name. */
  readonly tags: ReadonlySet<unknown>
  readonly #tried = new Set<number>()

  constructor(services: Services) {
    this.tags = new Set(["", ...services.flatMap(tagsOf)])
  }

  /** Whether no such step has been taken at an actor of this shape. */
  isUntried(world: World, step: Step): boolean {
    return !this.#tried.has(this.#trialOf(world, step))
  }

  /** Notes a step, and returns what it has reached. */
  note(world: Reached): Signatures {
    const { before, event, step } = world.last
    this.#tried.add(this.#trialOf(before, step))
    const shapes = this.#shapesOf(world)
    const place = placeOf(step)
    const actor = place && nameOf(place)
    const was = actor === undefined ? undefined : this.#shapesOf(before).get(actor)
    const is = actor === undefined ? undefined : shapes.get(actor)
    const sender = step._tag === "Message" ? shapes.get(nameOf(step.from))?.rows : undefined
    const kind = foldValue(0, [kindOf(step), event._tag === "Called" && event.exit._tag])
    return {
      outline: foldValue(0, is?.outline),
      change: foldValue(kind, [was?.rows, is?.rows]),
      local: [foldValue(~kind, [is?.rows, sender]), foldValue(0, [is?.rows, is?.waiting])],
      whole: ofBag(Array.from(shapes.values(), (shape) => foldValue(0, shape))),
    }
  }

  #trialOf(world: World, step: Step): number {
    const place = placeOf(step)
    const result = "result" in step && step.result !== undefined ? this.#shapeOf(step.result, () => 0) : 0
    return foldValue(result, [kindOf(step), place && this.#shapesOf(world).get(nameOf(place))?.rows])
  }

  readonly #shapesOf: (world: World) => Shapes = memoize((world: World) => {
    const { rows, waiting } = contents(world)
    const ends = waiting.flatMap((one) => this.#endsOf(one, (one.entry.dateMs ?? Infinity) <= world.nowMs))
    const rowsOf = Map.groupBy(rows, ({ owner }) => owner)
    const endsOf = Map.groupBy(ends, ([actor]) => actor)
    const shapeOf = (actor: string) => ({
      rows: ofBag(rowsOf.get(actor)?.map(this.#ofRow) ?? []),
      outline: ofBag(rowsOf.get(actor)?.map(this.#outlineOf) ?? []),
      waiting: ofBag(endsOf.get(actor)?.map(([, shape]) => shape) ?? []),
    })
    return new Map(new Set([...rowsOf.keys(), ...endsOf.keys()]).values().map((actor) => [actor, shapeOf(actor)]))
  })

  #endsOf(waiting: Waiting, isLate: boolean): ReadonlyArray<readonly [actor: string, shape: number]> {
    const { from, shape, to } = this.#ofWaiting(waiting)
    return from === to ? [[to, isLate ? ~shape : shape]] : [[to, shape], [from, ~shape]]
  }

  readonly #ofWaiting = memoize(({ entry: { kind, procedure }, from, payload, to }: Waiting) => ({
    from: nameOf(from),
    to: nameOf(to),
    shape: foldValue(0, [kind, procedure, this.#shapeOf(payload, () => 0)]),
  }))

  readonly #outlineOf = memoize(({ actor: [type], json, table }: Row): number =>
    foldValue(this.#shapeOf(json, (number) => Math.sign(Math.min(number, 0))), [type, table])
  )

  readonly #ofRow = memoize(({ actor: [type], json, table }: Row): number => {
    const numbers: Array<number> = []
    const shape = this.#shapeOf(json, (number) => {
      numbers.push(number)
      return Number.clamp(Math.ceil(number), { minimum: -1, maximum: 3 })
    })
    const first = numbers.slice(0, 6)
    const order = first.flatMap((one, index) => first.slice(index + 1).map((other) => Math.sign(one - other)))
    return foldValue(shape, [type, table, order])
  })

  #shapeOf(json: Schema.Json, ofNumber: (number: number) => number): number {
    if (typeof json === "number") return ofNumber(json)
    if (typeof json === "string") return this.tags.has(json) ? foldValue(0, json) : 4
    if (json === null || typeof json === "boolean") return foldValue(0, json)
    if (isArray(json)) return ofBag(json.map((element) => this.#shapeOf(element, ofNumber)))
    return Object.values(json).reduce((shape: number, field) => foldNumber(shape, this.#shapeOf(field, ofNumber)), 5)
  }
}
