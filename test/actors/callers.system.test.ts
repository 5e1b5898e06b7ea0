/** What middleware has provided goes along with messages, timers and the results of jobs. */
import { expect, it } from "@effect/vitest"
import { Context, Effect, Layer, Option, Schema } from "effect"
import { Rpc, RpcGroup, RpcMiddleware } from "effect/rpc"
import { Actor, Job, ReadOnly, type ReplicatedService, Table } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import * as Admin from "../../src/actors/admin.ts"
import * as Channels from "../../src/actors/Channels.ts"
import * as Outbox from "../../src/actors/Outbox.ts"
import * as StoredCallers from "../../src/actors/StoredCallers.ts"
import type { State } from "../../src/actors/Type.ts"
import { knobs } from "../../src/internal/knobs.ts"
import { withBorrowed } from "../../src/replicated/machine/callers/borrowed.ts"
import { compile } from "../../src/replicated/machine/service/Procedure.ts"
import { defectOf, hall, Inbox, inbox, inCluster, Room, room, script, textsOf } from "./fixture.ts"

type User = { readonly name: string; readonly role?: string }
class Caller extends Context.Service<Caller, User>()("Caller") {}
class Auth extends RpcMiddleware.Service<Auth, { provides: Caller }>()("Auth") {}
const Tenant = Context.Reference<string>("Tenant", { defaultValue: () => "public" })

const Named = Schema.Struct({ name: Schema.String })
const WithRole = Schema.Struct({ ...Named.fields, role: Schema.String })
const WithDefault = Schema.Struct({
  ...Named.fields,
  role: Schema.String.pipe(Schema.withDecodingDefaultKey(Effect.succeed("guest"))),
})

const Chore = Job.make("Chore", { payload: Schema.Null, run: () => Effect.void })
const field = { payload: Schema.Literals(["name", "role"]) }
const Log = Actor.make("Log", {
  rpcs: RpcGroup.make(Rpc.make("Start"), Rpc.make("Plan"), Rpc.make("Relay"), Rpc.make("Sign", field))
    .middleware(Auth).add(
      Rpc.make("Note", { payload: Schema.String }),
      Rpc.make("Notes", { success: Schema.Array(Schema.String) }).annotate(ReadOnly, true),
    ),
})

const note = (self: Actor.Self<typeof Log, ReadonlyArray<string>>, text: string | undefined) =>
  Effect.flatMap(Tenant, (tenant) => Effect.asVoid(self.update((notes) => [...notes, `${text} at ${tenant}`].sort())))

const log = (schema: Schema.Codec<User, unknown>) =>
  Actor.implement(Log, {
    state: Schema.Array(Schema.String),
    initial: [],
    uses: [Chore],
    provided: { Caller: schema, Tenant: Schema.String },
    handlers: {
      *Start(_, self) {
        yield* Log.send().Note("message")
        yield* self.timer("soon", { after: 10 }).Note("timer")
        yield* Chore.enqueue(null)
      },
      *Plan(_, self) {
        yield* self.timer("name", { after: "10 seconds" }).Relay()
        yield* self.timer("role", { after: "10 seconds" }).Sign("role")
      },
      Relay: () => Log.send().Sign("name"),
      Sign: (field, self) => Effect.flatMap(Caller, (caller) => note(self, caller[field])),
      Note: (text, self) => note(self, text),
      Notes: (_, self) => self.state,
    },
    onResult: { Chore: (_, self) => Effect.flatMap(Caller, ({ name }) => note(self, `result for ${name}`)) },
  }).provide(Layer.succeed(
    Auth,
    (call) => call.pipe(Effect.provideService(Caller, { name: "ann" }), Effect.provideService(Tenant, "acme")),
  ))

const Bot = Actor.make("Bot", { rpcs: RpcGroup.make(Rpc.make("Greet", { payload: Schema.Json })) })
const bot = Actor.implement(Bot, {
  uses: [Log],
  handlers: { Greet: (user) => Effect.provideService(Log.send().Sign("name"), Caller, user as User) },
})

const notes = Effect.delay(Effect.flatMap(Log.client, (at) => at().Notes()), "2 seconds")
const services = [log(Named), bot]

inCluster("a message, a timer and a result get the caller, even without middleware of their own", function* () {
  yield* (yield* Log.client)().Start()
  expect(yield* notes).toEqual(["message at acme", "result for ann at acme", "timer at acme"])
}, { services })

inCluster("a sender without Schemas can provide a caller, and learns at once if that is invalid", function* () {
  const { Greet } = (yield* Bot.client)()
  yield* Greet({ name: "bot" })
  expect(yield* defectOf(Greet({ name: 7 }))).toContain('"Caller" does not match its Schema')
  expect(yield* notes).toEqual(["bot at public"])
}, { services })

inCluster("a new field of the caller holds up only a timer that reads it, until it has a default", function* () {
  const { deploy } = yield* TestCluster
  yield* (yield* Log.client)().Plan()
  yield* Effect.andThen(deploy([log(WithRole), bot]), Effect.sleep("10 seconds"))
  expect(yield* notes).toEqual(["ann at acme"])
  const { rows } = yield* (yield* Admin.contractOf("Log").client)._messages({ limit: 9, onlyFaulty: true })
  expect(rows.map(({ fault }) => fault?.error)).toEqual([expect.stringMatching(/read Caller.role.*give it a default/)])
  yield* Effect.andThen(deploy([log(WithDefault), bot]), Effect.sleep("10 seconds"))
  expect(yield* notes).toEqual(["ann at acme", "guest at acme"])
}, { services })

class Visitor extends Context.Service<Visitor, User | undefined>()("Visitor") {}
class MaySignIn extends RpcMiddleware.Service<MaySignIn, { provides: Visitor }>()("MaySignIn") {}
const Door = Actor.make("Door", {
  rpcs: RpcGroup.make(Rpc.make("Ring"), Rpc.make("Answer"), Rpc.make("Heard", { success: Schema.Array(Schema.String) }))
    .middleware(MaySignIn),
})
const door = Actor.implement(Door, {
  state: Schema.Array(Schema.String),
  initial: [],
  provided: { Visitor: Schema.UndefinedOr(Named) },
  handlers: {
    Ring: (_, self) => Effect.andThen(Door.send().Answer(), self.timer("soon", { after: 10 }).Answer()),
    Answer: (_, self) => Effect.flatMap(Visitor, (who) => Effect.asVoid(self.update((all) => [...all, `${who}`]))),
    Heard: (_, self) => self.state,
  },
}).provide(Layer.succeed(MaySignIn, Effect.provideService(Visitor, undefined)))

inCluster("a call, a message and a timer get a caller that is undefined", function* () {
  const { Answer, Heard, Ring } = (yield* Door.client)()
  yield* Effect.andThen(Ring(), Answer())
  expect(yield* Effect.delay(Heard(), "2 seconds")).toEqual(["undefined", "undefined", "undefined"])
}, { services: [door] })

const passedOn = (text: string, ...versions: Array<Record<string, Schema.Codec<unknown, unknown>>>) =>
  versions.reduce((stored, version) => {
    const schemas = new Map(Object.entries(version))
    return StoredCallers.encode(schemas, StoredCallers.decode(schemas, stored, "Own") as Context.Context<never>)!
  }, text)

it("an older version passes on the fields and the services that it does not know", () => {
  const of = (user: Schema.Codec<User, unknown>) => Schema.Struct({ user, others: Schema.Array(user) })
  const ann = { name: "ann", role: "admin" }
  const stored = { Caller: { user: ann, others: [ann] }, Tenant: "acme" }
  const [older, newer] = [{ Caller: of(Named) }, { Caller: of(WithDefault), Tenant: Schema.String }]
  expect(JSON.parse(passedOn(JSON.stringify(stored), older, older, newer))).toEqual(stored)
})

it("a version passes on that a service was undefined, whether it knows that service or not", () => {
  const schemas = new Map([["Visitor", Schema.UndefinedOr(Named)]])
  const stored = StoredCallers.encode(schemas, Context.make(Visitor, undefined))!
  expect(passedOn(stored, {}, Object.fromEntries(schemas))).toBe(stored)
  expect(StoredCallers.lackedBy(schemas, stored)).toEqual([])
  expect(StoredCallers.lackedBy(new Map([["Visitor", Named]]), stored)).toEqual(["Visitor"])
})

it("an older version passes on the fields that it does not know within a JSON string", () => {
  const stored = JSON.stringify({ Caller: JSON.stringify({ name: "ann", role: "admin" }) })
  expect(passedOn(stored, { Caller: Schema.fromJsonString(Named) })).toBe(stored)
})

const callerIn = (schema: Schema.Codec<unknown, unknown>, stored: string) =>
  Context.getUnsafe(
    StoredCallers.decode(new Map([["Caller", schema]]), stored, "Own") as Context.Context<never>,
    Context.Service<User>("Caller"),
  )

it("a caller with a brand keeps its old fields when it gains one", () => {
  const caller = callerIn(WithRole.pipe(Schema.brand("User")), '{"Caller":{"name":"ann"}}')
  expect(caller.name).toBe("ann")
  expect(() => caller.role).toThrow("Caller.role")
})

it.each<[string, Schema.Codec<unknown, unknown>, unknown]>([
  ["an Option", Schema.Option(WithRole), { _tag: "Some", value: { name: "ann" } }],
  ["other keys", WithRole.pipe(Schema.encodeKeys({ name: "sub" })), { sub: "ann" }],
  ["a JSON string", Schema.fromJsonString(WithRole), '{"name":"ann"}'],
  ["a union with a literal", Schema.Union([WithRole, Schema.Literal("nobody")]), { name: "ann", rank: 1 }],
  ["a suspended Schema", Schema.suspend(() => WithRole), { name: "ann" }],
])("a caller that gains a field within %s is passed on whole, and throws if it is read", (_, schema, json) => {
  const stored = JSON.stringify({ Caller: json })
  expect(passedOn(stored, { Caller: schema })).toBe(stored)
  expect(() => callerIn(schema, stored).name).toThrow("a part of Caller")
})

it("a caller that has become a plain value is refused, since a comparison with it would not throw", () => {
  expect(StoredCallers.decode(new Map([["Caller", Schema.String]]), '{"Caller":{"name":"ann"}}', "Own"))
    .toContain("does not match the Schema")
})

it("a service that a version has only passed on does not look renamed when another is added", () => {
  const stored = passedOn('{"Caller":{"name":"ann"},"Tenant":"acme"}', { Caller: Named })
  const schemas = new Map<string, Schema.Codec<unknown, unknown>>([["Caller", Named], ["Region", Schema.String]])
  expect(StoredCallers.faultIn(schemas, stored, "Own")).toBeUndefined()
})

it("a class with a new field in an inner struct keeps its methods, and its other fields", () => {
  class Member extends Schema.Class<Member>("Member")({ user: WithRole }) {
    get greeting() {
      return `hello ${this.user.name}`
    }
  }
  const context = StoredCallers.decode(new Map([["Member", Member]]), '{"Member":{"user":{"name":"ann"}}}', "Own")
  const member = Context.getUnsafe(context as Context.Context<never>, Context.Service<Member>("Member"))
  expect(member.greeting).toBe("hello ann")
  expect(() => member.user.role).toThrow("Member.user.role")
})

it("preflight reads the callers of waiting messages, also of those on their way to another partition", () => {
  const state = log(Named).initial as unknown as State
  const entry = {
    actor: "null",
    kind: "message",
    lane: "Log/null",
    number: 0,
    service: "Log",
    procedure: "Note",
    hops: 0,
    dueMs: 0,
    dateMs: null,
    provided: '{"Caller":{"name":"ann"}}',
    payload: JSON.stringify({ key: null, payload: "x".repeat(300_000) }),
  } as const
  const channels = Channels.post(state.system, { source: 1, target: 2 }, entry, {
    nowMs: 0,
    dateMs: 0,
    isReplayed: false,
  })
  const system = { ...channels, outbox: Outbox.append(channels.outbox, entry, 0) }
  const check = (schemas: Record<string, Schema.Codec<unknown, unknown>>) =>
    [...compile(log(Named)).preflight!({ ...state, system }, new Map(Object.entries(schemas)))].join()
  expect([check({ Caller: Named }), check({ Caller: WithDefault }), check({})]).toEqual(["", "", ""])
  expect(check({ Caller: WithRole })).toMatch(/^2 waiting messages for Log.Note .*its stored caller/)
  expect(check({ Caller: WithRole })).not.toContain("Migration.payload")
  expect(check({ Caller: WithRole }).match(/optional/g)).toHaveLength(1)
  const { provided: _, ...anonymous } = { ...entry, procedure: "Relay", payload: '{"key":null,"payload":null}' }
  system.outbox = Outbox.append(system.outbox, anonymous, 0)
  expect(check({ Caller: Named })).toContain("it has no caller, but its procedure now has middleware")
  expect(check({ User: Named })).toContain('this version provides "User" instead')
})

const channel = { source: 1, target: 2 }

/** A `Log.Note` that is due. */
const noteOf = (payload: Schema.Json): Outbox.Entry => ({
  actor: "null",
  kind: "message",
  lane: "Log/null",
  number: 0,
  hops: 0,
  dueMs: 0,
  dateMs: null,
  service: "Log",
  procedure: "Note",
  provided: '{"Caller":{"name":"ann"}}',
  payload: JSON.stringify({ key: null, payload }),
})

const emptyLog = log(Named).initial as unknown as State

/** Channels in which notes with these payloads wait. */
const posted = (...payloads: ReadonlyArray<Schema.Json>) =>
  payloads.reduce<Channels.Channels>(
    (channels, payload) =>
      Channels.post(channels, channel, noteOf(payload), { nowMs: 0, dateMs: 0, isReplayed: false }),
    emptyLog.system,
  )

/** What preflight says about these parts of a log's state. */
const preflightOf = (parts: Partial<Channels.Channels>, caller: Schema.Codec<User, unknown> = Named) => {
  const state = { ...emptyLog, system: { ...emptyLog.system, ...parts } }
  return [...compile(log(caller)).preflight!(state, new Map([["Caller", caller]]))].filter((text) => text !== "")
}

it("preflight fails a version that cannot read the payload or the caller of a timer", () => {
  const withTimer = (payload: Schema.Json) => ({
    outbox: Table.set(emptyLog.system.outbox, { ...noteOf(payload), kind: "timer", dueMs: null, dateMs: 5000 }),
  })
  expect(preflightOf(withTimer("fine"))).toEqual([])
  expect(preflightOf(withTimer(7)))
    .toEqual([expect.stringMatching(/^1 waiting timer for Log.Note would be stuck: its payload does not match/)])
  expect(preflightOf(withTimer("fine"), WithRole))
    .toEqual([expect.stringMatching(/^1 waiting timer for Log.Note may be stuck: its stored caller/)])
})

it("preflight fails a version that cannot read the payload of a message on its way to another partition", () => {
  expect(preflightOf(posted("fine", 7, ["x".repeat(knobs.maxLetterLength)])))
    .toEqual([expect.stringMatching(/^2 waiting messages for Log.Note would be stuck: its payload does not match/)])
})

it("preflight notes a half-sent message that it cannot read, until that has arrived", () => {
  const sender = posted("x".repeat(2 * knobs.maxLetterLength), "short")
  const afterLetters = (number: number) => preflightOf(Channels.drop(sender, [{ ...channel, number }]))
  const note = expect.stringMatching(/^note: preflight could not read 1 long message .* again once it has arrived/)
  expect([0, 1, 2, 3].map(afterLetters)).toEqual([[], [note], [note], []])
})

const Front = Actor.make("Front", { rpcs: RpcGroup.make(Rpc.make("Start")) })
const tellTenant = script(() => Effect.flatMap(Tenant, (text) => Inbox.send("ann").Put({ text })))
const setTimer = script((room) => room.timer("soon", { after: 10 }).Run(tellTenant))
const front = Actor.implement(Front, {
  uses: [Room],
  provided: { Tenant: Schema.String },
  handlers: { Start: () => Effect.provideService(Room.send(hall).Run(setTimer), Tenant, "acme") },
})

inCluster("a type that lists no Schemas passes on the caller of its sender", function* () {
  yield* (yield* Front.client)().Start()
  expect(yield* Effect.delay(textsOf("ann"), 500)).toEqual(["acme"])
}, { services: [front, room(), inbox()] })

it("a caller keeps its old fields when a new one lies within a union, an optional field or an array", () => {
  const Org = Schema.Struct({ name: Schema.String, plan: Schema.String })
  const User = Schema.TaggedStruct("User", { main: Schema.optional(Org), all: Schema.Array(Org) })
  const schema = Schema.NullOr(
    Schema.Union([Schema.TaggedStruct("Admin", { main: Org, all: Schema.Array(Org) }), User]),
  )
  const stored = '{"Who":{"_tag":"User","main":{"name":"a"},"all":[{"name":"b"},{"name":"c","plan":"free"}]}}'
  const context = StoredCallers.decode(new Map([["Who", schema]]), stored, "Own")
  if (typeof context === "string") return expect.fail(context)
  const { _tag, all, main } = Context.getUnsafe(context, Context.Service<typeof User.Type>("Who"))
  expect([_tag, main?.name, all[0]?.name, all[1]?.plan]).toEqual(["User", "a", "b", "free"])
  expect(() => all[0]?.plan).toThrow("Who.all[0].plan")
})

const Audit = Actor.make("Audit", { rpcs: RpcGroup.make(Rpc.make("Pass")) })
const Shop = Actor.make("Shop", { rpcs: RpcGroup.make(Rpc.make("Start"), Rpc.make("Back")) })
const audit = Actor.implement(Audit, {
  uses: [Shop],
  provided: { Caller: Named },
  handlers: { Pass: () => Effect.andThen(Shop.local().Back(), Shop.send().Back()) },
})
const shop = Actor.implement(Shop, {
  uses: [Audit, Inbox],
  provided: { Caller: WithRole },
  handlers: {
    Start: () => Effect.provideService(Audit.send().Pass(), Caller, { name: "ann", role: "admin" }),
    Back: () =>
      Effect.flatMap(
        Effect.serviceOption(Caller),
        (caller) => Inbox.send("ann").Put({ text: `${Option.getOrThrow(caller).role}` }),
      ),
  },
})

inCluster("a type that lists fewer fields of the caller passes all on, in messages and direct calls", function* () {
  yield* (yield* Shop.client)().Start()
  expect(yield* Effect.delay(textsOf("ann"), 500)).toEqual(["admin", "admin"])
}, { services: [shop, audit, inbox()] })

it("a type's own Schema still finds a missing field if a related one asks for less", () => {
  const schemas = withBorrowed(new Map([["Caller", WithRole]]), new Map([["Other", new Map([["Caller", Named]])]]))
  expect(StoredCallers.faultIn(schemas, '{"Caller":{"name":"ann"}}', "Own")).toContain("role")
})

it("preflight fails a version that keeps its middleware, but no longer lists the stored caller, and notes a new service", () => {
  const Guarded = Actor.make("Log", { rpcs: RpcGroup.make(Rpc.make("Relay")).middleware(Auth) })
  const Bare = Actor.make("Log", { rpcs: RpcGroup.make(Rpc.make("Relay")) })
  const handlers = { Relay: () => Effect.void }
  const entry = {
    actor: "null",
    kind: "message",
    lane: "Log/null",
    service: "Log",
    procedure: "Relay",
    hops: 0,
    dateMs: null,
    provided: '{"Caller":{"name":"ann"}}',
    payload: '{"key":null,"payload":null}',
  } as const
  const check = (service: ReplicatedService.Any, schemas = new Map()) => {
    const state = service.initial as State
    const system = { ...state.system, outbox: Outbox.append(state.system.outbox, entry, 0) }
    return [...compile(service).preflight!({ ...state, system }, schemas)].join()
  }
  const auth = Layer.succeed(Auth, Effect.provideService(Caller, { name: "ann" }))
  expect(check(Actor.implement(Guarded, { handlers }).provide(auth))).toContain('"provided" no longer lists "Caller"')
  expect(check(Actor.implement(Guarded, { handlers, provided: { Caller: null } }).provide(auth))).toBe("")
  expect(check(Actor.implement(Bare, { handlers }))).toBe("")
  const [fewer, more] = [{ Caller: Named }, { Caller: Named, Tenant: Schema.String }].map((provided) =>
    check(Actor.implement(Guarded, { handlers, provided }).provide(auth), new Map(Object.entries(provided)))
  )
  expect([fewer, more]).toEqual(["", expect.stringMatching(/^note: .* of 1 of the waiting .* lacks "Tenant"/)])
})
