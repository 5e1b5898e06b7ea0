import { expect, it } from "@effect/vitest"
import { Schema } from "effect"
import * as Starts from "../../src/model/Starts.ts"

/** `true` restarts the node, and `false` lets it write. */
const Life = Schema.Array(Schema.Boolean).check(Schema.isMaxLength(Starts.kept - 2))
const options = { arbitrary: { seed: 1 } }

/** The disk after each step. `name` makes the names of this life's starts differ from those of others. */
const live = (disk: Starts.Starts, steps: ReadonlyArray<boolean>, name: string) =>
  steps.map((restarts, step) => disk = restarts ? Starts.begin(disk, `${name}${step}`) : Starts.advance(disk))

const first = Starts.begin(undefined, "first")

it.prop("a disk has reached every mark that it ever had, however long ago", [Schema.Array(Life)], ([lives]) => {
  const disks = [first, ...live(first, lives.flat(), "a")]
  const last = disks.at(-1) ?? first
  expect(last.length).toBeLessThanOrEqual(Starts.kept)
  expect(disks.filter((disk) => !Starts.hasReached(last, Starts.latest(disk)))).toEqual([])
}, options)

it.prop(
  "a copy never reaches a later mark of the original, however it runs on",
  [Life, Life, Life],
  ([before, original, copy]) => {
    const copied = live(first, before, "a").at(-1) ?? first
    for (const disk of live(copied, [true, ...copy], "copy")) {
      expect(live(copied, original, "original").filter((later) => Starts.hasReached(disk, Starts.latest(later))))
        .toEqual([])
    }
  },
  options,
)
