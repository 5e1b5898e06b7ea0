/** Whose a key or a kept answer is, when versions of a service describe their callers with other fields. */
import { Context, Schema } from "effect"
import { describe, expect, it } from "vitest"
import { callerId } from "../../../src/mod.ts"
import { SeededRandom } from "../../../src/replicated/machine/run/EntryContext.ts"
import { maxComparedCallers } from "../../../src/replicated/machine/limits.ts"
import { compile } from "../../../src/replicated/machine/service/Procedure.ts"
import { type Schemas, versionWith, Wallet } from "./Wallet.ts"

const { Array: List, optionalKey, String: Text, Struct, TaggedStruct, Union } = Schema

type Fields = { readonly [name: string]: Schema.Codec<unknown, unknown> }

const caller = (fields: Fields): Schemas => ({ Caller: Struct(fields) })
const first = caller({ sub: Text })

/** A version, and how it describes a user. */
type Version = readonly [Schemas, (sub: string) => Schema.JsonObject]

const plain: Version = [first, (sub) => ({ Caller: { sub } })]
const withRole: Version = [caller({ sub: Text, role: Text }), (sub) => ({ Caller: { sub, role: "admin" } })]

class User extends Schema.Class<User>("User")({ sub: Text, since: Schema.DateTimeUtcFromMillis }) {}
const person = TaggedStruct("Person", { sub: Text, team: Text })

/** `isSure` says whether the caller of a key from an older version of Synod can be told. */
const deploys: ReadonlyArray<readonly [string, before: Version, after: Version, isSure: boolean]> = [
  ["a required field", plain, withRole, true],
  ["a field in front", plain, [caller({ role: Text, sub: Text }), (sub) => ({ Caller: { role: "a", sub } })], true],
  [
    "an optional field",
    plain,
    [caller({ sub: Text, locale: optionalKey(Text) }), (sub) => ({ Caller: { sub, locale: "de" } })],
    false,
  ],
  [
    "a nested field",
    [caller({ user: Struct({ sub: Text }) }), (sub) => ({ Caller: { user: { sub } } })],
    [caller({ user: Struct({ sub: Text, mail: Text }) }), (sub) => ({ Caller: { user: { sub, mail: "@" } } })],
    true,
  ],
  [
    "a field of items",
    [caller({ sub: Text, teams: List(Struct({ id: Text })) }), (sub) => ({ Caller: { sub, teams: [{ id: "x" }] } })],
    [
      caller({ sub: Text, teams: List(Struct({ id: Text, role: Text })) }),
      (sub) => ({ Caller: { sub, teams: [{ id: "x", role: "a" }] } }),
    ],
    true,
  ],
  [
    "a field that another member of its union has",
    [{ Caller: Union([person, TaggedStruct("Bot", { sub: Text })]) }, (sub) => ({ Caller: { _tag: "Bot", sub } })],
    [
      { Caller: Union([person, TaggedStruct("Bot", { sub: Text, team: Text })]) },
      (sub) => ({ Caller: { _tag: "Bot", sub, team: "x" } }),
    ],
    true,
  ],
  ["a field of a class", plain, [{ Caller: User }, (sub) => ({ Caller: { sub, since: 5 } })], true],
  ["a further service", plain, [{ ...first, Locale: Text }, (sub) => ({ Caller: { sub }, Locale: "de" })], false],
  ["callerId", withRole, [caller({ sub: callerId(Text), role: Text }), withRole[1]], true],
  [
    "callerId and an optional field",
    withRole,
    [
      caller({ sub: callerId(Text), role: Text, locale: optionalKey(Text) }),
      (sub) => ({ Caller: { sub, role: "admin", locale: "de" } }),
    ],
    true,
  ],
  [
    "a field that is the callerId",
    plain,
    [caller({ sub: Text, id: callerId(Text) }), (sub) => ({ Caller: { sub, id: `id of ${sub}` } })],
    true,
  ],
]

describe.each(deploys)("a deploy that adds %s", (_, [before, was], [after, is], isSure) => {
  it.each(["write sets", "commands"] as const)("repeats no call, and keeps callers apart, in a log of %s", (log) => {
    const wallet = new Wallet(before, log)
    expect(wallet.charge(was("ann"))).toBe(1)
    wallet.deploy(after)
    expect([wallet.charge(is("ann")), wallet.charge(is("bob"))]).toEqual([1, 2])
    wallet.deploy(before)
    expect([wallet.charge(was("bob")), wallet.charge(was("ann")), wallet.charge(was("cy"))]).toEqual([2, 1, 3])
  })

  it("repeats no call that an older version of Synod has remembered", () => {
    const wallet = new Wallet(before)
    expect(wallet.chargeAsBefore(was("ann"))).toBe(1)
    wallet.deploy(after)
    expect([wallet.charge(is("ann")), wallet.charge(is("bob"))]).toEqual([isSure ? 1 : "CallerChanged", 2])
    wallet.older = [before]
    expect(wallet.charge(is("ann"))).toBe(1)
  })

  it("leaves a key and an owner that a member with an older version of Synod finds", () => {
    const wallet = new Wallet(after)
    wallet.older = [before]
    wallet.charge(is("ann"), { request: 0 })
    expect([wallet.asBefore.hasKey(was("ann")), wallet.asBefore.owns(was("ann"), 0)]).toEqual([true, true])
    expect(wallet.asBefore.hasKey(was("bob"))).toBe(false)
  })

  it.each(["charge", "chargeAsBefore"] as const)("gives a retry in its session the answer of %s", (charge) => {
    const [wallet, retry] = [new Wallet(before), { key: null, request: 0 }]
    expect(wallet[charge](was("ann"), retry)).toBe(1)
    wallet.deploy(after)
    expect([wallet.charge(is("bob"), retry), wallet.charge(is("ann"), retry)]).toEqual([anothers, 1])
  })
})

const anothers = expect.stringContaining("another caller")

describe("callers that differ only in an optional field", () => {
  const fields = { org: Text, user: optionalKey(Text) }
  const [org, bob] = [{ org: "x" }, { org: "x", user: "bob" }]

  it("have their own keys, also after a deploy adds another field", () => {
    const wallet = new Wallet(caller(fields))
    expect(wallet.charge({ Caller: org })).toBe(1)
    wallet.deploy(caller({ ...fields, role: Text }))
    expect([bob, org].map((one) => wallet.charge({ Caller: { ...one, role: "a" } }))).toEqual([2, 1])
  })

  it("have their own keys while a member knows neither by that field", () => {
    const wallet = new Wallet(caller(fields))
    wallet.older = [caller({ org: Text })]
    expect([bob, org, { ...bob, user: "cy" }, bob, org].map((Caller) => wallet.charge({ Caller }))).toEqual(
      [1, 2, 3, 1, 2],
    )
  })

  it.each([[org, bob], [bob, org]])("do not get each other's answers in a session", (one, other) => {
    const [wallet, retry] = [new Wallet(caller(fields)), { key: null, request: 0 }]
    wallet.charge({ Caller: one }, retry)
    wallet.deploy(caller({ ...fields, role: Text }))
    expect([other, one].map((who) => wallet.charge({ Caller: { ...who, role: "a" } }, retry))).toEqual([anothers, 1])
  })

  it("do not get the answer that an older version of Synod has remembered for the other", () => {
    const wallet = new Wallet(caller(fields))
    wallet.chargeAsBefore({ Caller: org })
    wallet.deploy(caller({ ...fields, role: Text }))
    expect(wallet.charge({ Caller: { ...bob, role: "a" } })).toBe("CallerChanged")
  })
})

describe("callerId", () => {
  const schemas = { ...caller({ sub: Schema.NullOr(callerId(Text)), role: Text }), Locale: Text }
  const as = (sub: string | null, role: string) => ({ Caller: { sub, role }, Locale: role })

  it("gives keys and kept answers to that field, whatever else changes", () => {
    const wallet = new Wallet(schemas)
    expect([as("ann", "a"), as("ann", "b"), as("bob", "a")].map((one) => wallet.charge(one))).toEqual([1, 1, 2])
    expect(wallet.charge(as("ann", "c"), { request: 0 })).toBe(1)
  })

  it("tells callers without a value in it apart by all their fields", () => {
    const wallet = new Wallet(schemas)
    expect([as(null, "a"), as(null, "b"), as(null, "a")].map((one) => wallet.charge(one))).toEqual([1, 2, 1])
  })

  it("also holds for keys from before it was declared", () => {
    const wallet = new Wallet(withRole[0])
    wallet.charge(withRole[1]("ann"))
    wallet.deploy(caller({ sub: callerId(Text), role: Text }))
    expect(wallet.charge({ Caller: { sub: "ann", role: "guest" } })).toBe(1)
  })

  it.each<readonly [string, Schema.Codec<unknown, unknown>]>([
    ["a check", callerId(Text).check(Schema.isMinLength(1))],
    ["a checked Schema", callerId(Schema.NonEmptyString)],
    ["a brand", callerId(Text).pipe(Schema.brand("Id"))],
    ["a codec", callerId(Schema.FiniteFromString)],
    ["a number", callerId(Schema.Number)],
    ["optional", Schema.optional(callerId(Text))],
  ])("is found with %s", (_, sub) => {
    class Marked extends Schema.Class<Marked>("Marked")({ sub, role: Text }) {}
    const { id } = compile(versionWith({ Caller: Marked })).provided.form
    expect(id).toEqual({ fields: { Caller: { fields: { sub: null } } } })
  })

  it.each([List(Struct({ sub: callerId(Text) })), Union([person, TaggedStruct("Bot", { sub: callerId(Text) })])])(
    "is refused where not every caller has it once",
    (Caller) => expect(() => compile(versionWith({ Caller }))).toThrow(/"Caller" has callerId in a place/),
  )
})

it("refuses a repeat if a deploy has replaced a field of its caller", () => {
  const wallet = new Wallet(caller({ org: Text, sub: Text }))
  wallet.charge({ Caller: { org: "x", sub: "ann" } })
  wallet.deploy(caller({ org: Text, user: Text }))
  expect(["x", "y"].map((org) => wallet.charge({ Caller: { org, user: "ann" } }))).toEqual(["CallerChanged", 2])
})

it("finds a caller among many with one key, under either version", () => {
  const [wallet, count] = [new Wallet(plain[0]), 3 * maxComparedCallers]
  for (let user = 0; user < count; user++) wallet.charge(plain[1](`old ${user}`))
  wallet.deploy(withRole[0])
  for (let user = 0; user < count; user++) expect(wallet.charge(withRole[1](`new ${user}`))).toBe(count + user + 1)
  expect(wallet.charge(withRole[1]("old 7"))).toBe(8)
  wallet.deploy(plain[0])
  expect([wallet.charge(plain[1]("new 7")), wallet.charge(plain[1]("late"))]).toEqual([count + 8, 2 * count + 1])
})

it("agrees with a list of all calls, over drawn deploys and callers", () => {
  const names = ["a", "b", "c", "d"]
  for (let seed = 0; seed < 12; seed++) {
    const chance = new SeededRandom()
    chance.reseed(seed, 0)
    const draw = (count: number) => Math.floor(chance.nextDouble() * count)
    const schemasOf = (known: ReadonlyArray<string>) =>
      caller(Object.fromEntries(known.map((name) => [name, optionalKey(Text)])))
    let known = ["a"]
    const wallet = new Wallet(schemasOf(known))
    const calls: Array<{ known: ReadonlyArray<string>; values: Record<string, string>; key: string }> = []
    for (let step = 0; step < 40; step++) {
      if (draw(10) === 0) wallet.deploy(schemasOf(known = names.slice(0, 1 + draw(names.length))))
      const values = Object.fromEntries(known.filter(() => draw(4) > 0).map((name) => [name, `${draw(2)}`]))
      const key = `${draw(2)}`
      const same = calls.flatMap((call, at) =>
        call.key === key && known.every((name) => !call.known.includes(name) || call.values[name] === values[name])
          ? [at + 1]
          : []
      )
      const outcome = wallet.charge({ Caller: values }, { key })
      const allowed = same.length === 0 ? [calls.push({ known, values, key })] : same
      expect(same.length > 1 ? [...allowed, "CallerChanged"] : allowed, `seed ${seed}, step ${step}`).toContain(outcome)
    }
  }
})

it("finds the key of an older version of Synod after any addition to a caller with six fields", () => {
  const names = ["a", "b", "c", "d", "e", "f"]
  const schemasOf = (some: ReadonlyArray<string>) => caller(Object.fromEntries(some.map((name) => [name, Text])))
  const valuesOf = (some: ReadonlyArray<string>) => ({ Caller: Object.fromEntries(some.map((name) => [name, name])) })
  const wallet = new Wallet({})
  const subsets = Array.from({ length: 2 ** names.length - 1 }, (_, at) => at + 1)
  for (const bits of subsets) {
    wallet.chargeAsBefore(valuesOf(names.filter((_, at) => (bits >> at & 1) === 1)), { key: `${bits}` })
  }
  wallet.deploy(schemasOf(names))
  expect(subsets.map((bits) => wallet.charge(valuesOf(names), { key: `${bits}` }))).toEqual(subsets)
})

it("writes no key for older members into a log of commands, where they would not write it", () => {
  const wallet = new Wallet(withRole[0], "commands")
  wallet.older = [plain[0]]
  wallet.charge(withRole[1]("ann"))
  expect(wallet.asBefore.hasKey(plain[1]("ann"))).toBe(false)
})

it("a deploy that makes a struct of a plain caller refuses a repeat, also on its way back", () => {
  const [[after, is], wallet] = [withRole, new Wallet({ Caller: Text })]
  expect(wallet.charge({ Caller: "ann" })).toBe(1)
  wallet.deploy(after)
  expect([wallet.charge(is("ann")), wallet.charge(is("bob"))]).toEqual(["CallerChanged", 2])
  wallet.deploy({ Caller: Text })
  expect(["ann", "bob", "cy"].map((Caller) => wallet.charge({ Caller }))).toEqual([1, "CallerChanged", 3])
})

it("a deploy that adds a field within a string of JSON refuses a repeat", () => {
  const wallet = new Wallet({ Caller: Schema.fromJsonString(Schema.Struct({ name: Text })) })
  expect(wallet.charge({ Caller: '{"name":"ann"}' })).toBe(1)
  wallet.deploy({ Caller: Schema.fromJsonString(Schema.Struct({ name: Text, role: Text })) })
  expect(wallet.charge({ Caller: '{"name":"ann","role":"guest"}' })).toBe("CallerChanged")
})

const recursive = (fields: Fields): Schemas => {
  const Caller: Schema.Codec<unknown, unknown> = Struct({ ...fields, by: optionalKey(Schema.suspend(() => Caller)) })
  return { Caller }
}
const withRest = (fields: Record<string, typeof Text>): Schemas => ({
  Caller: Schema.StructWithRest(Struct(fields), [Schema.Record(Text, Text)]),
})

it.each<readonly [string, Version, Version]>([
  [
    "adds a field to a struct within itself",
    [recursive({ sub: Text }), (sub) => ({ Caller: { sub, by: { sub: "root" } } })],
    [recursive({ sub: Text, role: Text }), (sub) => ({ Caller: { sub, role: "a", by: { sub: "root", role: "a" } } })],
  ],
  ["adds a field beside a rest", [withRest({ sub: Text }), plain[1]], [
    withRest({ sub: Text, role: Text }),
    withRole[1],
  ]],
  [
    "drops the tag of a union",
    [{ Caller: Union([person, TaggedStruct("Bot", { sub: Text })]) }, (sub) => ({ Caller: { _tag: "Bot", sub } })],
    plain,
  ],
  [
    "puts the items of a list into structs",
    [{ Caller: List(Struct({ sub: Text })) }, (sub) => ({ Caller: [{ sub }] })],
    [{ Caller: List(Struct({ sub: Struct({ id: Text }) })) }, (id) => ({ Caller: [{ sub: { id } }] })],
  ],
])("a deploy that %s refuses a repeat, and lets another caller in", (_, [before, was], [after, is]) => {
  const wallet = new Wallet(before)
  expect(wallet.charge(was("ann"))).toBe(1)
  wallet.deploy(after)
  expect([wallet.charge(is("ann")), wallet.charge(is("bob"))]).toEqual(["CallerChanged", 2])
})

it("a service that is provided as undefined does not change whose a key or a kept answer is", () => {
  const schemas = { Tenant: Text, Caller: Schema.UndefinedOr(Text) }
  const context = Context.makeUnsafe<never>(new Map([["Tenant", "acme"], ["Caller", undefined]]))
  const visitor = compile(versionWith(schemas)).provided.encode(context)
  const [upgraded, rolledBack] = [new Wallet(schemas), new Wallet(schemas)]
  expect([upgraded.chargeAsBefore({ Tenant: "acme" }), upgraded.charge(visitor)]).toEqual([1, 1])
  expect(rolledBack.charge(visitor)).toBe(1)
  expect(rolledBack.asBefore.hasKey({ Tenant: "acme" })).toBe(true)
})

it.each([Schema.Unknown, Schema.NullishOr(Text)])("undefined stays undefined, whatever its JSON would be", (schema) => {
  const { provided } = compile(versionWith({ Caller: schema }))
  const decoded = provided.decode(provided.encode(Context.makeUnsafe<never>(new Map([["Caller", undefined]]))))
  expect(Context.getUnsafe(decoded as Context.Context<never>, Context.Service("Caller"))).toBeUndefined()
})

it.each<readonly [string, Fields, (id: string) => Schema.JsonObject]>([
  ["renames", { id: callerId(Text) }, (id) => ({ id })],
  ["nests", { user: Struct({ sub: callerId(Text) }) }, (sub) => ({ user: { sub } })],
])("a deploy that %s the callerId refuses a repeat, although another field has changed", (_, fields, is) => {
  const wallet = new Wallet(caller({ sub: callerId(Text), until: Text }))
  expect(wallet.charge({ Caller: { sub: "ann", until: "noon" } })).toBe(1)
  wallet.deploy(caller({ ...fields, until: Text }))
  const charge = (id: string) => wallet.charge({ Caller: { ...is(id), until: "night" } })
  expect([charge("ann"), charge("bob")]).toEqual(["CallerChanged", 2])
})
