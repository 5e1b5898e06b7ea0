/**
 * Draws histories. Most rows are alike, and a few unusual ones lie anywhere in the table, so a sample tends to miss them.
 *
 * @module
 */
import { Array as Arr, Effect, Option, Random } from "effect"
import { Dice } from "../../../faults/Dice.ts"
import { type Field, huge, type Leaf, leafNames, wrapperNames } from "./fields.ts"
import {
  type Edit,
  edited,
  type Event,
  firstOf,
  type History,
  indexNames,
  type Owner,
  type Version,
} from "./History.ts"

/** Leaves of which each accepts most values of the others. */
const families: ReadonlyArray<ReadonlyArray<Leaf>> = [
  ["int", "natural", "number", "doubled"],
  ["text", "shortText", "price"],
]

/** Longer than a part of a write set or a snapshot, than a slice, and than a step of a store. */
const paddings = [70_000, 600_000, 1_100_000] as const

/** Draws one history. It follows the versions, so that most edits apply. */
class Author {
  private readonly dice: Dice
  /** A table of more than 256 rows is sampled, and one of more than 512 takes several slices. */
  private readonly size: number
  private version: Version
  private names = 0

  constructor(dice: Dice, isLarge: boolean) {
    this.dice = dice
    this.size = isLarge ? dice.oneOf(300, 300, 600) : dice.oneOf(1, 4, 6, 6)
    const place = dice.oneOf<Version["place"]>([], ["rows"], ["rows"], ["box", "rows"])
    this.version = firstOf({ place, key: dice.oneOf("number", "text", "tuple"), edits: [] })
  }

  history(): History {
    const { dice, size, version: { key, place } } = this
    const edits = [
      ...this.edits(1 + dice.below(2), () => this.addField("rows", "required")),
      ...this.edits(dice.below(2), () => this.addField("state", "required")),
      ...this.edits(dice.oneOf(0, 1, 2, 2, 3), () => this.setIndex(this.pick(Object.keys(this.version.rows)))),
      ...this.edits(dice.below(2), () => ({ _tag: "Reshape", shape: dice.oneOf("class", "union") })),
    ]
    const fill: Event = { _tag: "Put", id: 0, count: size, n: 1, padding: 0 }
    const unusual: Event = { ...fill, id: size - 1, count: dice.oneOf(1, 3), n: dice.oneOf(-3, -2, -1) }
    const later = Arr.makeBy(4 + dice.below(size > 256 ? 8 : 16), () => this.event())
    return {
      place,
      key,
      isSlow: size <= 256 && dice.isDrawn(2 / 3),
      edits,
      events: [fill, unusual, this.put(), ...later],
    }
  }

  private event(): Event {
    const { dice } = this
    const node = dice.oneOf("leader", "leader", "follower")
    const deploy = (): Event => ({ _tag: "Deploy", edits: this.edits(dice.oneOf(1, 1, 2, 3), () => this.edit()) })
    return dice.oneOf<() => Event>(
      deploy,
      deploy,
      deploy,
      () => this.put(),
      () =>
        dice.isDrawn(3 / 4)
          ? { _tag: dice.oneOf("Touch", "Remove"), id: this.id() }
          : { _tag: "SetState", n: this.n() },
      () =>
        dice.isDrawn(2 / 3)
          ? { _tag: dice.oneOf("Backup", "Restore") }
          : { _tag: "GoBack", versions: dice.oneOf(1, 2) },
      () => ({ _tag: dice.oneOf("Kill", "Snapshot", "MoveToDisk", "MoveToDisk"), node }),
      () => ({ _tag: dice.oneOf("Slice", "Slice", "Settle", "Wait", "Wait", "FailOver", "CatchUp") }),
    )()
  }

  private put(): Event {
    const padding = this.dice.isDrawn(1 / 40) ? this.dice.oneOf(...paddings) : 0
    return { _tag: "Put", id: this.id(), count: this.dice.oneOf(1, 1, 1, 2), n: this.n(), padding }
  }

  /** Few ids come up, so that events meet. */
  private id(): number {
    return Math.floor(this.size * this.dice.oneOf(0, 0.31, 0.67, 0.99, 1)) + this.dice.below(2)
  }

  private n(): number {
    return this.dice.isDrawn(1 / 50) ? huge : this.dice.oneOf(-3, -2, -1, -1, -1, 0, 5, 2000 + this.dice.below(100))
  }

  private edits(count: number, draw: () => Edit): ReadonlyArray<Edit> {
    return Array.from({ length: count }, () => {
      const edit = draw()
      const isRefused = (edit._tag === "Move" || edit._tag === "Rekey") && edit.isForgotten
      if (!isRefused) this.version = edited(this.version, edit)
      return edit
    })
  }

  private edit(): Edit {
    const { dice, version } = this
    const of = version.place.length > 0 && dice.isDrawn(1 / 5) ? "state" : "rows"
    const add = () => this.addField(of, dice.oneOf("optionalKey", "optional", "default"))
    if (Object.keys(version[of]).length === 0) return add()
    const all = Object.entries(version[of])
    const indexed = Object.values(version.indexes).flatMap((index) => all.filter(([name]) => name === index.field))
    const [name, field] = this.pick([...all, ...indexed])
    const convert = () => this.conversion(of, name, field)
    const isFaulty = version.forgotten.length > 0 ||
      version.steps.some((step) => "fault" in step && step.fault !== "none")
    const step = { name: this.newName("step"), isForgotten: dice.isDrawn(1 / 8) }
    return dice.oneOf<() => Edit>(
      convert,
      convert,
      convert,
      () => isFaulty ? { _tag: "Correct" } : convert(),
      () => ({ _tag: "Retype", of, name, leaf: this.relative(field.leaf), presence: this.presence(field) }),
      () => dice.isDrawn(2 / 3) ? add() : { _tag: "RemoveField", of, name },
      () => this.setIndex(name),
      () => dice.isDrawn(1 / 2) ? this.setIndex(name) : { _tag: "RemoveIndex", name: dice.oneOf(...indexNames) },
      () =>
        dice.oneOf<Edit>(
          { _tag: "Reverse" },
          { _tag: "Reshape", shape: dice.oneOf("struct", "class", "union") },
          { _tag: "Move", ...step, place: [this.newName("place"), ...dice.oneOf([], ["rows"])] },
          { _tag: "Rekey", ...step, key: dice.oneOf("number", "text", "tuple", "halved") },
        ),
    )()
  }

  private addField(of: Owner, usual: Field["presence"]): Edit {
    const field = this.field(usual)
    return { _tag: "AddField", of, name: this.newName("field"), field: { ...field, presence: this.presence(field) } }
  }

  private field(presence: Field["presence"]): Field {
    const { dice } = this
    const leaf = dice.oneOf<Leaf>("int", "text", this.pick(leafNames), this.pick(leafNames))
    return {
      leaf,
      wrappers: Array.from(
        { length: this.size > 256 ? dice.oneOf(0, 0, 0, 1) : dice.oneOf(0, 1, 1, 2) },
        () => this.pick(wrapperNames),
      ),
      presence,
    }
  }

  private presence({ presence }: Field): Field["presence"] {
    return this.dice.isDrawn(2 / 3) ? presence : this.dice.oneOf("required", "optionalKey", "optional", "default")
  }

  private relative(leaf: Leaf): Leaf {
    return this.pick(families.find((family) => family.includes(leaf)) ?? families.flat())
  }

  private setIndex(field: string): Edit {
    const { dice } = this
    const name = dice.oneOf("first", "unique", ...indexNames)
    const [old, exception] = [this.version.indexes[name], this.id()]
    if (old !== undefined && dice.isDrawn(1 / 3)) return { _tag: "SetIndex", name, index: { ...old, exception } }
    const keys = dice.oneOf("number", "number", "text", "text", "tuple", "partial")
    return { _tag: "SetIndex", name, index: { field, keys, isOpaque: dice.isDrawn(1 / 4), exception } }
  }

  /** Only a renamed field gets other wrappers. If the step were forgotten, they could hide parts of the old value. */
  private conversion(of: Owner, name: string, field: Field): Edit {
    const { dice } = this
    const [renamed, retyped] = [this.newName("field"), { ...field, leaf: this.relative(field.leaf) }]
    return {
      _tag: "Conversion",
      name: this.newName("step"),
      of,
      from: [name, field],
      to: dice.oneOf([name, field], [name, field], [name, field], [renamed, field], [name, retyped], [
        renamed,
        this.field("required"),
      ]),
      changes: dice.oneOf("all", "few", "few", "few", "none"),
      fault: dice.isDrawn(1 / 2)
        ? "none"
        : dice.oneOf("from refuses some", "to refuses some", "throws for some", "throws"),
      isForgotten: dice.isDrawn(1 / 8),
    }
  }

  private newName(kind: string): string {
    return `${kind}${++this.names}`
  }

  private pick<A>(all: ReadonlyArray<A>): A {
    return Option.getOrThrow(Arr.get(all, this.dice.below(all.length)))
  }
}

/** The history of a seed. One with a large table takes about ten times as long. */
export const draw = (seed: number, isLarge: boolean): History =>
  new Author(new Dice(Effect.runSync(Random.withSeed(Effect.service(Random.Random), `history ${seed}`))), isLarge)
    .history()
