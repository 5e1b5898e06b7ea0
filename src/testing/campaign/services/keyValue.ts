/**
 * Clients of the key-value store: linearizable registers, and a bank whose total must stay the same.
 *
 * @module
 */
import { Effect, Random } from "effect"
import { type Expectation, KeyValue } from "../../../services/keyvalue/mod.ts"
import { Models } from "../../checking/mod.ts"
import { oneOf } from "../chance.ts"
import type { Stage, Subject } from "../Subject.ts"
import { drawDayOfKeys } from "./small/keys.ts"
import { drawDayOfRows } from "./small/rows.ts"
import { withSmallDays } from "./small/shape.ts"
import { ofService, type Options } from "./subject.ts"
import { Operations, type Workload } from "./Workload.ts"

const situations = [
  "a swap that found the expected value",
  "a swap that found another value",
  "a transaction whose conditions held",
  "a transaction whose conditions no longer held",
] as const

const registers = ["x", "y", "z"] as const
const accounts = ["bank/a", "bank/b", "bank/c", "bank/d"] as const
const deposit = 100

/** Registers, one per key, whose operations must be linearizable. */
class Registers {
  readonly #operations = new Operations(Models.keyValue)
  readonly #stage: Stage
  #count = 0

  constructor(stage: Stage) {
    this.#stage = stage
  }

  readonly act = Effect.fnUntraced({ self: this }, function* (client: string) {
    const kv = yield* KeyValue.client
    const name = yield* oneOf(...registers)
    const value = `${client}-${this.#count++}`
    switch (yield* oneOf<"get" | "put" | "delete" | "swap">("get", "put", "delete", "swap", "swap")) {
      case "get":
        return yield* this.get(client, name)
      case "put":
        return yield* this.#note(client, { _tag: "Put", name, value }, Effect.as(kv.Put({ key: name, value }), null))
      case "delete":
        return yield* this.#note(
          client,
          { _tag: "Delete", name },
          Effect.map(kv.Delete({ key: name }), ({ deleted }) => deleted),
        )
      case "swap":
        return yield* this.#swap(client, name, value)
    }
  })

  readonly get = Effect.fnUntraced({ self: this }, function* (client: string, name: string) {
    const entry = (yield* KeyValue.client).Get({ key: name })
    return yield* this.#note(client, { _tag: "Get", name }, Effect.map(entry, (entry) => entry?.value ?? null))
  })

  readonly verdict = () => this.#operations.verdict()

  readonly told = () => this.#operations.told()

  #note: Operations<unknown, Models.KeyValueInput, Models.KeyValueOutput>["note"] = (client, input, call) =>
    this.#operations.note(client, input, call)

  #swap(client: string, name: string, value: string) {
    return Effect.gen({ self: this }, function* () {
      const kv = yield* KeyValue.client
      const found = yield* this.get(client, name)
      const old = typeof found === "string" ? found : null
      const expected: Expectation = old === null ? { exists: false } : { value: old }
      const swapped = kv.CompareAndSwap({ key: name, value, expected }).pipe(
        Effect.as(true),
        Effect.catchTag("CompareFailed", () => Effect.succeed(false)),
      )
      const isDone = yield* this.#note(client, { _tag: "CompareAndSwap", name, expected: old, value }, swapped)
      this.#stage.situations.reached(
        isDone ? "a swap that found the expected value" : "a swap that found another value",
      )
    })
  }
}

/** Accounts between which transactions move money, based on an earlier read. */
class Bank {
  readonly #stage: Stage

  constructor(stage: Stage) {
    this.#stage = stage
  }

  /** Opens all accounts in one transaction, unless they are open. */
  readonly #open = Effect.flatMap(KeyValue.client, (kv) =>
    kv.Transact({
      conditions: accounts.map((key) => ({ key, exists: false })),
      then: accounts.map((key) => ({ _tag: "Put", key, value: `${deposit}` })),
    }))

  readonly move = Effect.gen({ self: this }, function* () {
    const kv = yield* KeyValue.client
    const [from = "", to = ""] = yield* Random.shuffle(accounts)
    const [payer, payee] = yield* Effect.all([kv.Get({ key: from }), kv.Get({ key: to })])
    if (payer === null || payee === null) return yield* this.#open
    const { succeeded } = yield* kv.Transact({
      conditions: [{ key: from, modRevision: payer.modRevision }, { key: to, modRevision: payee.modRevision }],
      then: [
        { _tag: "Put", key: from, value: `${Number(payer.value) - 7}` },
        { _tag: "Put", key: to, value: `${Number(payee.value) + 7}` },
      ],
    })
    this.#stage.situations.reached(
      succeeded ? "a transaction whose conditions held" : "a transaction whose conditions no longer held",
    )
  })

  readonly look = Effect.gen({ self: this }, function* () {
    const { entries } = yield* (yield* KeyValue.client).Range({ prefix: "bank/" })
    const sum = entries.reduce((sum, { value }) => sum + Number(value), 0)
    const isWhole = entries.length === 0 || entries.length === accounts.length && sum === accounts.length * deposit
    if (!isWhole) {
      this.#stage.violated(`${entries.length} accounts hold ${sum}, but ${accounts.length} accounts should hold 400`)
    }
  })
}

const workload = (stage: Stage): Workload => {
  const [ofKeys, bank] = [new Registers(stage), new Bank(stage)]
  return {
    act: Effect.fnUntraced(function* (client) {
      switch (yield* oneOf<"register" | "move" | "look">("register", "register", "move", "look")) {
        case "register":
          return yield* ofKeys.act(client)
        case "move":
          return yield* bank.move
        case "look":
          return yield* bank.look
      }
    }),
    look: (client) =>
      Effect.andThen(Effect.forEach(registers, (name) => ofKeys.get(client, name), { discard: true }), bank.look),
    verdict: ofKeys.verdict,
    told: ofKeys.told,
  }
}

/** The key-value store as a subject. `bug` can plant a bug. */
export const keyValue = (bug?: Pick<Options, "tampering" | "log" | "protocol">): Subject =>
  withSmallDays(ofService(KeyValue, { ...bug, workload, situations }), drawDayOfKeys(bug), drawDayOfRows("call", bug))
