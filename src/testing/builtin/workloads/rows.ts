/**
 * Random reads and writes of a few rows. Bounds are drawn as keys are, so ranges often end on a row.
 *
 * @module
 */
import { Array, Effect, Schedule } from "effect"
import { ofService, type Options } from "../../campaign/services/subject.ts"
import type { Setup } from "../../campaign/Subject.ts"
import type { Dice } from "../../faults/Dice.ts"
import { Contenders, type Contention, drawContention, type Driver } from "./Contenders.ts"
import { drawShaped, someOf } from "./shape.ts"
import { type Query, type Read, type Row, Tables, tablesModel, type Write } from "./Tables.ts"

const drawShape = (dice: Dice, kinds: Contention["kinds"]) => ({
  ...drawContention(dice, ...kinds),
  tables: dice.isDrawn(2 / 3) ? ["left"] as const : ["left", "right"] as const,
  texts: someOf(dice, "", "a", dice.oneOf("ab", "a\0", "a\uffff"), dice.oneOf("b", "é", "a\u{1f600}")),
  numbers: someOf(dice, dice.oneOf(-10, -1.5), -1, 0, 2, dice.oneOf(10, 2.5, 2 ** 40)),
  indexes: someOf(dice, "key", "tag", "rank"),
  reads: someOf(
    dice,
    "Get",
    "Range",
    "Keys",
    "First",
    "Pages",
    "Count",
    dice.oneOf("Size", "Weight", "IsEmpty", "Notes"),
  ),
  writes: someOf(dice, "Set", "Set", "Insert", "Remove", "Take", "Retag", dice.oneOf("Clear", "Copy", "Note", "Note")),
  /** The likelihood of each condition of a query. */
  bounds: dice.oneOf(0.05, 0.15, 0.3),
  lifeMs: dice.oneOf(0, 0, 100, 1000),
})

type Shape = ReturnType<typeof drawShape>

const drawKey = (dice: Dice, { numbers, texts }: Shape): Row["key"] => [dice.oneOf(...texts), dice.oneOf(...numbers)]

const drawQuery = (dice: Dice, shape: Shape): Query => {
  const maybe = <A>(draw: () => A) => dice.isDrawn(shape.bounds) ? draw() : undefined
  const reverse = dice.isDrawn(1 / 2)
  const within = <A>(draw: () => A) => ({
    gt: maybe(draw),
    gte: maybe(draw),
    lt: maybe(draw),
    lte: maybe(draw),
    reverse,
  })
  const [text, number] = [() => dice.oneOf(...shape.texts), () => dice.oneOf(...shape.numbers)]
  const [key, shelf] = [() => drawKey(dice, shape), () => [text()] as const]
  const index = dice.oneOf(...shape.indexes)
  if (index === "tag") return { index, ...within(text), equals: maybe(text), prefix: maybe(text) }
  if (index === "rank") return { index, ...within(number), equals: maybe(number) }
  return { ...within(() => dice.isDrawn(2 / 3) ? key() : shelf()), equals: maybe(key), prefix: maybe(shelf) }
}

const drawScan = (dice: Dice, shape: Shape) => ({ query: drawQuery(dice, shape), limit: dice.oneOf(1, 1, 2, 100) })

const drawRead = (dice: Dice, shape: Shape): Read => {
  const [_tag, table] = [dice.oneOf(...shape.reads), dice.oneOf<Read["table"]>("left", ...shape.tables)]
  if (_tag === "Get") return { _tag, table, key: drawKey(dice, shape) }
  if (_tag === "Size" || _tag === "Weight" || _tag === "IsEmpty" || _tag === "Notes") return { _tag, table }
  return { _tag, table, ...drawScan(dice, shape) }
}

const drawWrite = (dice: Dice, shape: Shape, _tag: Shape["writes"][number], mark: number): Write => {
  const { lifeMs, numbers, tables, texts } = shape
  const table = dice.oneOf<Write["table"]>("left", ...tables)
  const [key, tag] = [drawKey(dice, shape), dice.oneOf(null, ...texts, ...texts)]
  switch (_tag) {
    case "Set":
    case "Insert": {
      const rank = dice.oneOf(null, dice.oneOf(...numbers))
      return { _tag, table, mark, row: { key, tag, rank, mark, ...lifeMs > 0 && dice.isDrawn(1 / 2) && { lifeMs } } }
    }
    case "Remove":
      return { _tag, table, mark, key }
    case "Take":
      return { _tag, table, mark, ...drawScan(dice, shape) }
    case "Retag":
      return { _tag, table, mark, tag, ...drawScan(dice, shape) }
    case "Clear":
    case "Copy":
      return { _tag, table, mark }
    case "Note":
      return {
        _tag,
        table,
        mark,
        at: dice.below(6),
        removed: dice.below(4),
        added: dice.shuffled(texts).slice(dice.below(3)),
      }
  }
}

const readsOfAll = (["left", "right"] as const).flatMap((table): ReadonlyArray<Read> => [
  ...(["Size", "Weight", "Notes"] as const).map((_tag) => ({ _tag, table })),
  ...([{}, { index: "tag" }, { index: "rank" }] as const)
    .map((by): Read => ({ _tag: "Range", table, query: { ...by, reverse: false }, limit: 100 })),
])

const driverOf = (shape: Shape): Driver<Read | Write, Read, Write> => {
  let mark = 0
  const drawCall = (dice: Dice) =>
    dice.isDrawn(2 / 5) ? drawRead(dice, shape) : drawWrite(dice, shape, dice.oneOf(...shape.writes), ++mark)
  return {
    drawCall,
    readsOfAll,
    drawRead: (dice) => drawRead(dice, shape),
    drawWrite: (dice) => drawWrite(dice, shape, "Set", ++mark),
    drawTransaction: (dice, length) => Array.makeBy(length, () => drawCall(dice)),
    drawTopics: (dice) => dice.oneOf("Expire", ...shape.writes),
    send: (call) =>
      Effect.flatMap(
        Tables.client,
        ({ Read, Write }) => "mark" in call ? Write({ write: call }) : Read({ read: call }),
      ),
    stale: (read) => Effect.map(Effect.flatMap(Tables.stale, ({ Read }) => Read({ read })), ({ value }) => value),
    live: (read) => Tables.live.Read({ read }),
    watch: Tables.watch,
    settle: Effect.flatMap(Tables.client, ({ Settled }) => Settled()).pipe(
      Effect.repeat({ until: (index) => index > 0, schedule: Schedule.spaced(300) }),
    ),
  }
}

/** Draws a small day of tables, on which most operations are of one kind. */
export const drawDayOfRows = (mostly: Contention["kinds"][number], options?: Options): Effect.Effect<Setup> =>
  drawShaped(
    (dice) => drawShape(dice, Array.replicate(mostly, 3)),
    (shape) =>
      ofService(Tables, {
        ...options,
        workload: (stage) => new Contenders(tablesModel, driverOf(shape), shape, stage),
      }),
  )
