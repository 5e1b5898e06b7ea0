/**
 * The clients of the depot. They note all that they ask and hear.
 *
 * @module
 */
import { Effect, Predicate, Random, Schedule, Stream } from "effect"
import type { CallError, WatchError } from "../../../replicated/client/errors.ts"
import * as Transaction from "../../../replicated/client/transactions/Transaction.ts"
import type { ReplicatedClient } from "../../../replicated/mod.ts"
import { depot } from "./Depot.ts"
import { judge, type Read, type Seen, type Write } from "./judge.ts"
import type { Answer, Change, Order, Question, Receipt, Taken } from "./orders.ts"

/** The size of the table: its rows, and the length of the padding in each. */
export interface TableSize {
  readonly count: number
  readonly padding: number
}

/** The situations that clients should meet. */
export const depotSituations = [
  "a call that its handler refused",
  "a call with an unknown outcome",
  "a committed transaction",
  "a transaction whose calls ran in different versions",
  "a row that was due",
] as const

/** Hears what happens. */
export interface Listener {
  readonly violated: (violation: string) => void
  readonly reached: (situation: typeof depotSituations[number]) => void
}

type Failure = CallError | Transaction.TransactionError
type Calls<A = void, E = Failure> = Effect.Effect<A, E, ReplicatedClient>

const between = Random.nextIntBetween

/** Few rows, so that calls meet. They lie in different slices of a large table. */
const drawId = Random.choice([0, 1, 511, 512, 1050] as const)

const drawOrder: Effect.Effect<Order> = Effect.gen(function* () {
  const [id, amount] = [yield* drawId, yield* between(1, 1000)]
  return yield* Random.choice<readonly [Order, ...Array<Order>]>([
    { _tag: "Add", id, amount },
    { _tag: "Add", id, amount },
    { _tag: "Label", id, code: yield* between(1, 4) },
    { _tag: "Hold", id, forMs: amount },
    { _tag: "Remove", id },
    { _tag: "Pay", amount },
  ])
})

const drawQuestion: Effect.Effect<Question> = Effect.gen(function* () {
  return yield* Random.choice<readonly [Question, ...Array<Question>]>([
    { _tag: "Get", id: yield* drawId },
    { _tag: "Shelf", shelf: yield* between(0, 2) },
    { _tag: "Owner", code: yield* between(1, 4) },
    { _tag: "Audit" },
  ])
})

export class DepotClients {
  readonly #depot = depot(0)
  readonly #writes: Array<Write> = []
  readonly #reads: Array<Read> = []
  /** By their index, less one. */
  readonly #changes: Array<ReadonlyArray<Change>> = []
  readonly #stock: TableSize
  readonly #listener: Listener
  #now = 0
  /** The earliest write that restocks the table. */
  #restockAt = 0
  #hasLooked = false

  constructor(stock: TableSize, listener: Listener) {
    this.#stock = stock
    this.#listener = listener
  }

  /** One random operation. */
  readonly act: Calls = Effect.gen({ self: this }, function* () {
    const chance = yield* Random.next
    if (this.#writes.length >= this.#restockAt) yield* this.#restock()
    else if (chance < 0.08) yield* this.#race(yield* drawId)
    else if (chance < 0.5) yield* this.#call(yield* drawOrder)
    else if (chance < 0.55) yield* this.#callTwice({ _tag: "Add", id: yield* drawId, amount: 1 })
    else if (chance < 0.62) yield* this.#transact([yield* drawOrder, { _tag: "Add", id: yield* drawId, amount: 1 }])
    else if (chance < 0.7) yield* this.#askStale({ _tag: "Get", id: yield* drawId })
    else yield* this.#ask(yield* drawQuestion)
  })

  /** One random transaction, which may outlast a deploy. */
  readonly transact: Calls = Effect.flatMap(
    Effect.all([drawOrder, drawId]),
    ([order, id]) => this.#transact([order, { _tag: "Add", id, amount: 1 }], [0, 20, 1000, 3000]),
  )

  /** A write, and a read of each index. */
  readonly probe: Calls = Effect.gen({ self: this }, function* () {
    yield* this.#call({ _tag: "Add", id: 2, amount: 1 })
    yield* this.#ask({ _tag: "Shelf", shelf: 0 })
    yield* this.#ask({ _tag: "Owner", code: 1 })
  })

  /** Keeps a live query and two watches open. One of those is at the leader, which knows changes before they are decided. */
  readonly follow: Calls<never, never> = Effect.suspend(() => {
    const question: Question = { _tag: "Get", id: 0 }
    const live = Stream.map(this.#depot.live.Ask({ question }), (answer) => this.#heard(question, 0, answer))
    const watches = [true, false].map((atLeader) => Stream.suspend(() => this.#watch(10, atLeader)))
    const keepOpen = (stream: Stream.Stream<unknown, WatchError, ReplicatedClient>) =>
      Effect.ignore(Stream.runDrain(stream)).pipe(
        Effect.repeat(Schedule.spaced("500 millis")),
        Effect.catchDefect((defect) =>
          Effect.sync(() => this.#listener.violated(`a watch or a live query died: ${defect}`))
        ),
      )
    return Effect.andThen(Effect.forEach([live, ...watches], keepOpen, { concurrency: "unbounded" }), Effect.never)
  })

  /** Waits for all holds to end, reads everything, and watches the latest changes again. Stop all other clients first. */
  readonly look: Calls<void, Failure | WatchError> = Effect.gen({ self: this }, function* () {
    yield* this.probe
    const until = ({ value }: Answer) => Predicate.hasProperty(value, "held") && value.held === 0
    yield* Effect.repeat(this.#ask({ _tag: "Audit" }), { until, schedule: Schedule.spaced("500 millis") })
    const last = this.#writes.length
    yield* this.#call({ _tag: "Pay", amount: 0 })
    const isLast = (change: Change) => change._tag === "Done" && change.errand === last
    yield* Stream.runDrain(Stream.takeUntil(this.#watch(5000, false), (changes) => changes.some(isLast)))
    this.#hasLooked = true
  })

  get seen(): Seen {
    return { errands: this.#writes, reads: this.#reads, changes: this.#changes.flat() }
  }

  /** The violations. Without `look`, the watches may lack some changes. */
  verdict(): ReadonlyArray<string> {
    return this.#hasLooked ? judge(this.seen) : ["the last reads did not finish, so the answers were not judged"]
  }

  #restock(): Calls {
    this.#restockAt = 200 + 2 * this.#writes.length
    const trySoon = Effect.sync(() => this.#restockAt = this.#writes.length + 10)
    return Effect.tapError(this.#call({ _tag: "Restock", ...this.#stock }), () => trySoon)
  }

  #send(
    serial: number,
    order: Order,
    procedure: "Do" | "DoOnce" = "Do",
  ): Calls<Receipt, CallError | typeof Taken.Type> {
    return Effect.flatMap(this.#depot.client, (client) => client[procedure]({ errand: serial, order }))
  }

  #call(order: Order): Calls {
    return this.#write([order], (serial) => Effect.all([this.#send(serial, order)]))
  }

  /** A write, and right behind it a refusal, a call that changes nothing and a read. All three depend on that write. */
  #race(id: number): Calls {
    const code = 10 + this.#now
    const [label, question] = [this.#call({ _tag: "Label", id, code }), { _tag: "Get", id } as const]
    const calls: ReadonlyArray<Calls<unknown>> = [label, label, this.#ask(question, "AskByLog"), this.#ask(question)]
    const exits = Effect.forEach(calls, (call, at) => Effect.exit(Effect.delay(call, at)), { concurrency: "unbounded" })
    return Effect.flatMap(exits, (all) => Effect.all(all, { discard: true }))
  }

  /** The second answer counts, if there is one. */
  #callTwice(order: Order): Calls {
    return this.#write([order], (serial) => {
      const call = Effect.all([this.#send(serial, order, "DoOnce")])
      return Effect.flatMap(call, (first) => Effect.orElseSucceed(Effect.delay(call, 200), () => first))
    })
  }

  /** Some transactions are slow, so that they outlast a leader. */
  #transact(
    orders: ReadonlyArray<Order>,
    pausesMs: readonly [number, ...Array<number>] = [0, 0, 0, 20, 400, 1000],
  ): Calls {
    const pause = Effect.flatMap(Random.choice(pausesMs), Effect.sleep)
    const count = (receipts: ReadonlyArray<Receipt>) => {
      this.#listener.reached("a committed transaction")
      if (receipts[0]?.version !== receipts[1]?.version) {
        this.#listener.reached("a transaction whose calls ran in different versions")
      }
      return receipts
    }
    return this.#write(
      orders,
      (serial) =>
        Effect.forEach(orders, (order) => Effect.tap(this.#send(serial, order), pause)).pipe(
          Transaction.run({ timeout: 3 * Math.max(...pausesMs), retryFor: "2 seconds" }),
          Effect.map(count),
        ),
    )
  }

  /** Only the first order may be one that the handler can refuse. */
  #write(
    orders: ReadonlyArray<Order>,
    run: (serial: number) => Calls<ReadonlyArray<Receipt>, Failure | typeof Taken.Type>,
  ): Calls {
    return Effect.suspend(() => {
      const [[first], number, began] = [orders, this.#writes.length, ++this.#now]
      const end = (outcome: Write["outcome"]) =>
        void (this.#writes[number] = { orders, began, ended: ++this.#now, outcome })
      this.#writes.push({ orders, began, ended: Infinity, outcome: "unknown" })
      return Effect.catch(Effect.map(run(number), end), (error) => {
        if (error._tag !== "OutcomeUnknown" && error._tag !== "SessionExpired") end("failed")
        else this.#listener.reached("a call with an unknown outcome")
        if (error._tag !== "Taken") return Effect.fail(error)
        if (first?._tag !== "Label") return Effect.die(new Error(`write ${number} got the refusal of another call`))
        this.#heard({ _tag: "Owner", code: first.code }, began, error)
        return Effect.sync(() => this.#listener.reached("a call that its handler refused"))
      })
    })
  }

  #ask(question: Question, procedure: "Ask" | "AskByLog" = "Ask"): Calls<Answer> {
    return Effect.flatMap(this.#depot.client, (client) => {
      const began = ++this.#now
      return Effect.map(client[procedure]({ question }), (answer) => this.#heard(question, began, answer))
    })
  }

  #askStale(question: Question): Calls<Answer> {
    const stale = Effect.flatMap(this.#depot.stale, ({ Ask }) => Ask({ question }))
    return Effect.map(stale, ({ value }) => this.#heard(question, 0, value))
  }

  #heard(question: Question, began: number, answer: Answer): Answer {
    this.#reads.push({ ...answer, question, began, ended: ++this.#now })
    return answer
  }

  /** Begins with so many changes that are already known. All watches must agree. */
  #watch(known: number, atLeader: boolean): Stream.Stream<ReadonlyArray<Change>, WatchError, ReplicatedClient> {
    const { reached, violated } = this.#listener
    let next = Math.max(1, this.#changes.length - known)
    return Stream.map(this.#depot.watch({ from: next, atLeader }), ({ changes, index }) => {
      if (index !== next) violated(`a watch got change ${index} in place of ${next}`)
      next = index + 1
      if (index > this.#changes.length && changes[0]?._tag === "Expired") reached("a row that was due")
      const [first, own] = [this.#changes[index - 1] ??= changes, changes].map((one) => JSON.stringify(one))
      if (first !== own) violated(`one watch saw ${first} as change ${index}, and another saw ${own}`)
      return changes
    })
  }
}
