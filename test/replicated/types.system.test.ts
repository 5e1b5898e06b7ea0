import { describe, expect, it } from "vitest"
import { compile } from "../support/compile.ts"

/** What each source starts with: procedures, errors, and a service that handlers may not use. */
const prelude = `
import { Clock, Context, Effect, Random, Schema } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { ReadOnly, ReplicatedService } from "../src/replicated/mod.ts"

class TooMuch extends Schema.TaggedError<TooMuch>()("TooMuch", { by: Schema.Int }) {}
class Other extends Schema.TaggedError<Other>()("Other", {}) {}
class Database extends Context.Service<Database, { readonly read: Effect.Effect<number> }>()("Database") {}
const Add = Rpc.make("Add", { payload: { by: Schema.Int }, success: Schema.Int, error: TooMuch })
const Get = Rpc.make("Get", { success: Schema.Int }).annotate(ReadOnly, true)
const bank = <Name extends string>(name: Name) => ReplicatedService.make(name, {
  rpcs: RpcGroup.make(Rpc.make("Pay", { payload: { cents: Schema.Int }, success: Schema.Int, error: Other })),
  state: Schema.Int,
  initial: 0,
  handlers: { Pay: (sum, { cents }) => Effect.succeed([sum + cents, sum]) },
})
const [Bank, Mint] = [bank("Bank"), bank("Mint")]
`

/** The parts of a definition that compiles. Each case replaces one of them. */
const parts = {
  rpcs: `rpcs: RpcGroup.make(Add, Get),`,
  state: `state: Schema.Struct({ count: Schema.Int }),`,
  initial: `initial: { count: 0 },`,
  changes: `changes: Schema.Struct({ by: Schema.Int }),`,
  add: `*Add(state, { by }) { return [{ count: state.count + by }, by] },`,
  get: `*Get(state) { return [state, state.count] },`,
  more: ``,
}

const service = (changed: Partial<typeof parts>): string => {
  const { add, get, more, ...rest } = { ...parts, ...changed }
  const handlers = `handlers: { ${add}\n${get} },`
  return `${prelude}export const service = ReplicatedService.make("S", {\n${
    [...Object.values(rest), handlers, more].join("\n")
  }\n})`
}

/** A service whose handler of `Add` has this body. */
const add = (body: string): string => service({ add: `*Add(state, { by }, call) { ${body} },` })

const deadlines = (body: string): string =>
  service({ more: `deadlines: { next: ({ count }) => count, *onDue(state, call) { ${body} } },` })

/** A service whose handler has this body, as an `Effect.fn`. */
const addFn = (body: string): string =>
  service({ add: `Add: Effect.fn("Add")(function* (state, { by }) { ${body} }),` })

/** A handler with this body, in a service that uses these others. */
const using = (uses: string, body: string): string =>
  service({ add: `*Add(state, { by }) { ${body} },`, more: `uses: [${uses}],` })

const legal: ReadonlyArray<readonly [what: string, source: string]> = [
  ["a service", service({})],
  ["a service without changes", service({ changes: `` })],
  [
    "a handler that returns its index, and changes of the Schema",
    add(`return [state, call.index, [{ by }, { by: call.index }]]`),
  ],
  [
    "a handler that uses the clock and random numbers",
    add(`
    const nowMs: number = yield* Clock.currentTimeMillis
    const dice: number = yield* Random.nextIntBetween(1, 6)
    const both = yield* Effect.all({ nowMs: Clock.currentTimeMillis, dice: Random.nextInt })
    return [{ count: state.count + dice + both.dice }, nowMs]
  `),
  ],
  [
    "a handler that fails with the error of its procedure",
    add(`if (by > 9) return yield* new TooMuch({ by })\nreturn [state, by]`),
  ],
  ["an Effect.fn", addFn(`if (by > 9) return yield* new TooMuch({ by })\nreturn [state, by, [{ by }]]`)],
  [
    "a function that returns an Effect",
    service({
      add: `Add: (state, { by }) => Effect.gen(function* () { return [state, by + (yield* Random.nextInt)] }),`,
    }),
  ],
  [
    "a handler that calls the services that it uses",
    using(
      "Bank, Mint",
      `return [state, yield* Effect.orDie(Effect.andThen(Bank.local.Pay({ cents: by }), Mint.local.Pay({ cents: by })))]`,
    ),
  ],
  ["deadlines", deadlines(`return [{ count: call.index }, [{ by: yield* Clock.currentTimeMillis }]]`)],
]

const refused: ReadonlyArray<readonly [what: string, source: string, because: RegExp]> = [
  [
    "a handler that needs a service",
    add(`const db = yield* Database; return [state, yield* db.read]`),
    /^Type 'Database' is not assignable to type 'never'/,
  ],
  [
    "a handler that needs a scope",
    add(`yield* Effect.addFinalizer(() => Effect.void); return [state, by]`),
    /^Type 'Scope' is not assignable to type 'never'/,
  ],
  [
    "a handler that fails with an error that its procedure does not declare",
    add(`return yield* new Other({})`),
    /Other.+TooMuch/,
  ],
  [
    "an Effect.fn that fails with an error that is not declared",
    addFn(`return yield* new Other({})`),
    /type 'Other'.+type 'TooMuch'/i,
  ],
  [
    "an Effect.fn that needs a service",
    addFn(`return [state, yield* (yield* Database).read]`),
    /^Type 'Database' is not/,
  ],
  [
    "a handler that passes on an error of its callee that is not declared",
    using("Bank", `return [state, yield* Bank.local.Pay({ cents: by })]`),
    /type 'Other'.+type 'TooMuch'/i,
  ],
  [
    "a call of a service that is not in uses",
    using("Bank", `return [state, yield* Effect.orDie(Mint.local.Pay({ cents: by }))]`),
    /Uses<"Mint">/,
  ],
  [
    "a handler that fails although its procedure declares no error",
    service({ get: `*Get() { return yield* new TooMuch({ by: 1 }) },` }),
    /TooMuch.+never/,
  ],
  [
    "an asynchronous handler",
    service({ add: `async *Add(state, { by }) { return [state, by] },` }),
    /AsyncGenerator/,
  ],
  [
    "a state of another type",
    add(`return [{ count: "one" }, by]`),
    /^Type 'string' is not assignable to type 'number'/,
  ],
  ["a state that lacks a field", add(`return [{}, by]`), /'count' is missing/],
  ["no state", add(`return by`), /^Type 'number' is not assignable to type/],
  ["a result of another type", add(`return [state, "one"]`), /^Type 'string' is not assignable to type 'number'/],
  [
    "changes of another type",
    add(`return [state, by, ["one"]]`),
    /^Type 'string' is not assignable to type '{ readonly by: number; }'/,
  ],
  [
    "changes of a service that declares none",
    service({ changes: ``, add: `*Add(state, { by }) { return [state, by, [{ by }]] },` }),
    /is not assignable to type 'never'/,
  ],
  ["a handler that changes its state in place", add(`state.count += by; return [state, by]`), /read-only property/],
  [
    "a payload of another type",
    add(`const text: string = by; return [state, by]`),
    /^Type 'number' is not assignable to type 'string'/,
  ],
  ["a missing handler", service({ get: `` }), /^Property 'Get' is missing/],
  [
    "a handler without a procedure",
    service({ get: `*Get(state) { return [state, 1] }, *Set(state: unknown) { return [state, 1] },` }),
    /'Set' does not exist/,
  ],
  ["an initial state of another type", service({ initial: `initial: 0,` }), /^Type 'number' is not assignable to type/],
  [
    "an actor that sends to one that it does not use, and the error names the cure",
    `${prelude}import * as Actor from "../src/actors/Actor.ts"
    const [A, B] = [Actor.make("A", { rpcs: RpcGroup.make(Add) }), Actor.make("B", { rpcs: RpcGroup.make(Add) })]
    Actor.implement(A, { handlers: { *Add(payload) { yield* B.send().Add(payload); return 1 } } })`,
    /^Type '"B"' is not assignable to type .*"or a name that you add to the option uses"/,
  ],
  ["deadlines that fail", deadlines(`return yield* new TooMuch({ by: 1 })`), /TooMuch.+never/],
  ["deadlines that return an answer", deadlines(`return [state, 1]`), /number/],
]

const complaints = compile([...legal, ...refused].map(([, source]) => source))

describe("ReplicatedService.make compiles", () => {
  it.each(legal.map(([what], index) => ({ what, complaints: complaints[index] })))("$what", ({ complaints }) => {
    expect(complaints).toEqual([])
  })
})

describe("ReplicatedService.make does not compile", () => {
  it.each(
    refused.map(([what, , because], index) => ({ what, because, complaints: complaints[legal.length + index] ?? [] })),
  )("$what", ({ because, complaints }) => {
    expect(complaints).toHaveLength(1)
    expect(complaints[0]?.reasons).toEqual(expect.arrayContaining([expect.stringMatching(because)]))
  })
})
