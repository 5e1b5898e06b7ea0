/**
 * Actors that run beside a program's own, and use all that a split must take along. Each keeps a list of unique lines, so their
 * clients can judge them without a look into any node.
 *
 * @module
 */
import { Array as Arr, Clock, Effect, Equal, Metric, Option, Schema, Stream } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import * as Actor from "../../../actors/Actor.ts"
import * as Job from "../../../actors/Job.ts"
import { partAt } from "../../../model/storable/Storable.ts"
import * as Table from "../../../model/Table.ts"
import * as Live from "../../../replicated/client/live/Live.ts"
import type { ReplicatedClient } from "../../../replicated/client/ReplicatedClient.ts"
import * as Rows from "../../../partitions/client/Rows.ts"
import * as Transaction from "../../../replicated/client/transactions/Transaction.ts"
import { ReadOnly } from "../../../replicated/machine/service/annotations.ts"
import { mixedRounds } from "../../../replicated/replica/live/metrics.ts"
import type { Selection } from "../../../replicated/wire/rows.ts"
import type { Dice } from "../../faults/Dice.ts"
import type { Suite } from "../services/Suite.ts"

/** How a line is added. By the last four ways it gets an echo, which is a second line at the actor `to`. */
const Way = Schema.Literals(["call", "call with a key", "transaction", "message", "timer", "job"])
const Order = Schema.Struct({ text: Schema.String, way: Way, to: Schema.String, afterMs: Schema.Natural })
type Order = typeof Order.Type
type Operation = Order["way"] | "read" | "list" | "edit"
const Line = Schema.Struct({ number: Schema.Natural, text: Schema.String, atMs: Schema.Finite })
const Lines = Table.schema(Line, { key: ({ number }) => number })

const echoOf = (order: Order): Order => ({ ...order, text: `echo of ${order.text}`, way: "call" })

const Canary = Actor.make("SynodCanary", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Add", { payload: Order, success: Schema.Natural }),
    Rpc.make("AddOnce", { payload: Order.fields, primaryKey: ({ text }) => text }),
    Rpc.make("Count", { success: Schema.Natural }).annotate(ReadOnly, true),
    Rpc.make("Newest", { payload: Table.Paging, success: Table.Page(Line) }).annotate(ReadOnly, true),
    Rpc.make("Lines", { success: Schema.Array(Line) }).annotate(ReadOnly, true),
  ),
})

const Wait = Job.make("SynodCanaryWait", { payload: Order, run: ({ afterMs }) => Effect.sleep(afterMs) })

export const CanaryServer = Actor.implement(Canary, {
  // A copy must also follow a field that goes away, and a key in an index.
  state: Schema.Struct({ count: Schema.Natural, odd: Schema.optionalKey(Schema.Array(Way)) }),
  initial: { count: 0 },
  indexes: { count: ({ count }) => count },
  // The next change of a row makes up for one that a copy has missed. So a row of `latest` is only added and removed.
  tables: { latest: Lines, lines: Lines },
  uses: [Wait],
  handlers: {
    *Add(order, self) {
      const [{ afterMs, text, to, way }, count] = [order, (yield* self.state).count + 1]
      yield* self.set(count % 2 === 0 ? { count } : { count, odd: [way] })
      const line = { number: count, text, atMs: yield* Clock.currentTimeMillis }
      yield* Effect.all([self.lines.set(line), self.latest.set(line), self.latest.remove(count - 1)])
      if (way === "message") yield* Canary.send(to).Add(echoOf(order))
      if (way === "timer") yield* self.timer(text, { after: afterMs }).Add(echoOf(order))
      // A cancelled job has its echo too.
      if (count % 5 === 0) yield* Wait.cancel("wait")
      if (way === "job") yield* Wait.enqueue(order, { name: "wait", orderBy: count % 2 === 0 ? to : undefined })
      return count
    },
    AddOnce: (order, self) => Canary.send(self.key).Add({ ...order }),
    Count: (_, self) => Effect.map(self.state, ({ count }) => count),
    Newest: (paging, self) => self.lines.page({ ...paging, reverse: true }),
    Lines: (_, self) => self.lines.range(),
  },
  onResult: { SynodCanaryWait: ({ payload }) => Canary.send(payload.to).Add(echoOf(payload)) },
})

/** Adds the canaries to a suite. */
export const withCanaries = ({ deployed, omitted, services, ...suite }: Suite): Suite => ({
  ...suite,
  services: [...services, CanaryServer],
  deployed: [...deployed, CanaryServer],
  omitted: [...omitted, "backups, deploys, lost disks, new members and your own transactions, on several partitions"],
})

/** What the clients know of one canary. */
interface Known {
  readonly key: string
  readonly orders: Array<Order>
  /** The numbers that its lines have got in answers. */
  readonly heard: Array<readonly [text: string, number: number]>
  /** The highest count in any answer, and the latest of its live query. */
  count: number
  shown: number
}

/** The clients of the canaries. Each run has its own keys, and its own mix of operations. */
export class Canaries {
  readonly all: Arr.NonEmptyReadonlyArray<Known>
  /** The kinds of operations that have had an answer, as a report names them. */
  readonly judged = new Set<string>()
  readonly #ways: ReadonlyArray<Operation>
  readonly #dice: Dice
  readonly #violated: (violation: string) => void

  constructor(dice: Dice, violated: (violation: string) => void) {
    const first = dice.below(10_000)
    const known = (at: number) => ({ key: `k${first + at}`, orders: [], heard: [], count: 0, shown: 0 })
    this.all = Arr.makeBy(dice.oneOf(3, 6, 8), known)
    this.#ways = ([...Way.literals, "message", "message", "read", "list", "edit"] as const).filter(() =>
      dice.isDrawn(1 / 2)
    )
    this.#dice = dice
    this.#violated = violated
  }

  readonly act = Effect.suspend(() => this.#perform(this.#drawWay(), this.#dice.oneOf(...this.all)))

  /** Does one kind of operation at all canaries at once. */
  readonly rush = Effect.suspend(() => {
    const way = this.#dice.oneOf("message", this.#drawWay())
    return Effect.forEach(this.all, (known) => Effect.ignore(this.#perform(way, known)), { concurrency: "unbounded" })
  })

  #drawWay(): Operation {
    return this.#dice.oneOf("message", ...this.#ways)
  }

  readonly #perform = Effect.fnUntraced({ self: this }, function* (way: Operation, known: Known) {
    const [dice, canary] = [this.#dice, yield* Canary.client]
    const { count, heard, key, orders } = known
    if (way === "list") return yield* this.#list
    if (way === "edit") return yield* this.#edit(known)
    if (way === "read") return this.#hear(known, count, yield* canary(key).Count())
    // Messages queue up only if several go to one receiver.
    const to = way === "timer" ? key : dice.oneOf(dice.oneOf(...this.all).key, ...orders.slice(-1).map(({ to }) => to))
    const order = { text: `${way} ${orders.length} of ${key}`, way, to, afterMs: dice.spread(1, 3000) }
    const repeated = dice.oneOf(order, ...orders.filter((earlier) => earlier.way === way).slice(-3))
    orders.push(order)
    if (way === "call with a key") return yield* Effect.forEach([order, repeated], (one) => canary(key).AddOnce(one))
    const add = canary(key).Add(order)
    const echo = Effect.delay(canary(to).Add(echoOf(order)), order.afterMs / 3)
    const number = yield* way === "transaction" ? Transaction.run(Effect.tap(add, echo), { retryFor: 2000 }) : add
    heard.push([order.text, number])
    this.#hear(known, count + 1, number)
  }, (done, way) => Effect.map(done, () => void this.judged.add(`the outcome of each ${way} of Synod's own actors`)))

  /** Follows the count of each canary, until it is interrupted. */
  readonly follow = Effect.gen({ self: this }, function* () {
    const show = (known: Known) => (count: number) =>
      Effect.sync(() => this.#hear(known, known.shown, known.shown = count))
    const all = this.all.map((known, at) => Stream.runForEach(this.#countsOf(known, at), show(known)))
    this.#violated(`a live query has ended: ${yield* Effect.result(Effect.raceAllFirst(all))}`)
  })

  /** The first canary is followed in pages, and the second by two queries of one moment. */
  #countsOf({ key }: Known, at: number): Stream.Stream<number, unknown, ReplicatedClient> {
    const { Count, Newest } = Canary.live(key)
    // A node whose reruns cannot keep up may mix moments, and counts that.
    const checked = (count: number, lines: ReadonlyArray<typeof Line.Type>) =>
      Effect.map(Metric.value(mixedRounds), (mixed) => {
        const numbers = lines.map(({ number }) => number)
        if (mixed.count === 0 && numbers.some((number, at) => number !== count - at)) {
          this.#violated(`${key} showed the lines [${numbers}] of ${count}`)
        }
        return count
      })
    if (at > 1) return Count()
    if (at === 1) {
      return Stream.mapEffect(
        Live.all({ count: Count(), page: Newest({ limit: 1 }) }),
        ({ count, page }) => checked(count, page.rows),
      )
    }
    return Live.pages(Newest, { size: 4 }).pipe(
      Stream.tap(({ loadMore, rows }) => rows.length < 12 ? loadMore : Effect.void),
      Stream.mapEffect(({ rows }) => checked(rows[0]?.number ?? 0, rows)),
    )
  }

  /** An operator reads a canary's row, and puts it back unless it has changed. An older row would lower the count. */
  readonly #edit = Effect.fnUntraced(
    { self: this },
    function* (known: Known) {
      const { count, key } = known
      const table = yield* Rows.open(`${Canary.name}.actors`)
      const pageAt = (selection: Selection) =>
        Effect.map(
          table.list(selection),
          ({ next, rows }) => [rows, Option.map(Option.fromUndefinedOr(next), (after) => ({ after }))] as const,
        )
      const found = (yield* Stream.runCollect(Stream.paginate({}, pageAt))).filter(({ row }) =>
        partAt(row, ["actor"]) === key
      )
      if (found.length > 1) this.#violated(`an operator saw ${key} twice`)
      this.#hear(known, count, Number(partAt(found[0]?.row, ["count"]) ?? 0))
      for (const { row, version } of found) yield* table.put({ row, ifVersion: version })
    },
    Effect.catchTag(
      "RowsRefused",
      ({ problem, reason }) =>
        Effect.sync(() => reason === "Changed" || this.#violated(`an operator was refused: ${problem}`)),
    ),
  )

  /** Reads and judges all lines. Returns what has yet to happen. */
  readonly lacking = Effect.gen({ self: this }, function* () {
    const [canary, numbers] = [yield* Canary.client, new Map<string, number>()]
    for (const known of this.all) {
      const lines = yield* canary(known.key).Lines()
      this.#hear(known, 0, lines.length)
      for (const [at, { atMs, number, text }] of lines.entries()) {
        if (numbers.has(text)) this.#violated(`the ${text} took effect twice`)
        if (atMs < (lines[at - 1]?.atMs ?? atMs)) this.#violated(`the time went back before the ${text}`)
        numbers.set(text, number)
      }
    }
    return this.all.flatMap((known) => [...this.judge(known, numbers)])
  }).pipe(Effect.catch(({ message }) => Effect.succeed([`a read fails: ${message}`])))

  private *judge({ count, heard, key, orders, shown }: Known, numbers: ReadonlyMap<string, number>): Generator<string> {
    for (const [text, number] of heard) {
      if (numbers.get(text) !== number) this.#violated(`the ${text} is no longer line ${number}`)
    }
    const pairs = orders.filter(({ way }) => !way.startsWith("call"))
      .map((order) => ({ ...order, line: numbers.get(order.text) ?? 0, echo: numbers.get(echoOf(order).text) ?? 0 }))
    const lastEchoes = new Map<string, number>()
    for (const { echo, line, text, to, way } of pairs.sort((a, b) => a.line - b.line)) {
      if (Math.sign(line) !== Math.sign(echo)) yield `only half of the ${text} has taken effect`
      else if (way === "message") {
        if (echo < (lastEchoes.get(to) ?? 0)) this.#violated(`the ${text} overtook an earlier one to ${to}`)
        lastEchoes.set(to, echo)
      }
    }
    if (shown < count) yield `the live query of ${key} shows ${shown} of ${count} lines`
  }

  #hear(known: Known, least: number, count: number): void {
    if (count < least) this.#violated(`${known.key} answered with the count ${count}, where at least ${least} was due`)
    known.count = Math.max(known.count, count)
  }

  readonly #list = Effect.gen({ self: this }, function* () {
    const existing = this.all.filter(({ count }) => count > 0).map(({ key }) => key)
    const pageAfter = (after: Table.Cursor | undefined) =>
      Effect.map(Canary.list({ after, limit: 3 }), ({ next, rows }) => [rows, next] as const)
    const listed = yield* Stream.runCollect(Stream.paginate(undefined, pageAfter))
    if (!Equal.equals(listed, Arr.union(listed, existing).sort())) {
      this.#violated(`a list of actors was [${listed}], while [${existing}] existed`)
    }
  })
}
