/** A cluster whose nodes run different versions of a service, while its log still holds commands. */
import { describe, expect, it } from "@effect/vitest"
import { Context, Effect, Layer, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReadOnly, ReplicatedService, Transaction } from "@synod/synod"
import { rowsOfVersions, warningsOfVersions } from "../../src/cli/status.ts"
import * as View from "../../src/model/View.ts"
import { Call } from "../../src/replicated/machine/Batch.ts"
import * as Catalogs from "../../src/replicated/machine/service/catalog.ts"
import { Replica } from "../../src/replicated/mod.ts"
import { CommonCalls } from "../../src/replicated/replica/commands/CommonCalls.ts"
import { CommonServices } from "../../src/replicated/replica/peers/versions.ts"
import { ServeParts } from "../../src/serve/node.ts"
import type { Program } from "../../src/testing/cluster/Site.ts"
import { founderOfCommands as founder, id, ids, machines, simulate } from "./simulated.ts"

const success = Schema.Int
const counter = { state: Schema.Int, initial: 0 }
function* Add(sum: number, { by }: { readonly by: number }) {
  return [sum + by, sum + by] as const
}

const Old = ReplicatedService.make("Tally", {
  ...counter,
  rpcs: RpcGroup.make(Rpc.make("Add", { payload: { by: Schema.Literals([1, 2]) }, success })),
  handlers: { Add },
})

const New = ReplicatedService.make("Tally", {
  ...counter,
  version: "2",
  rpcs: RpcGroup.make(
    Rpc.make("Add", { payload: { by: Schema.Literals([1, 2, 3]), note: Schema.optionalKey(Schema.String) }, success }),
    Rpc.make("Reset"),
  ),
  handlers: {
    Add,
    *Reset() {
      return [0, undefined]
    },
  },
})

const Extra = ReplicatedService.make("Extra", { ...counter, rpcs: Old.rpcs, handlers: { Add } })

const old = (node: string) => founder(node, "abc", { services: [Old] })
const upgraded = (node: string) => founder(node, "abc", { services: [New, Extra] })

/** A node with the old service, which says as little about it as the last release does. */
const reticent = (node: string): Program => {
  const withoutServices = (replica: Replica["Service"]): Replica["Service"] => ({
    ...replica,
    connect: (respond) =>
      replica.connect((said) => respond(said._tag === "Status" ? { ...said, services: undefined } : said)),
  })
  const replica: ServeParts["replica"] = (options) =>
    Layer.provide(Layer.effect(Replica, Effect.map(Replica, withoutServices)), Replica.layer({ ...options, rules: 2 }))
  return {
    ...old(node),
    references: Context.make(ServeParts, { protocols: (known) => known, replica }),
    admission: ({ introduce, meet }) => ({
      meet,
      introduce: (peer) => Effect.map(introduce(peer), ({ catalog: _, ...rest }) => rest),
    }),
  }
}

/** Only a has the new version, and it leads. */
const beside = Effect.fnUntraced(function* (other: typeof old) {
  const programs = { a: upgraded("a"), b: other("b"), c: other("c") }
  const cluster = yield* machines(programs)
  for (let leader; (leader = (yield* cluster.status("a")).leader) !== "a";) yield* cluster.restart(`${leader}`)
  const tally = yield* cluster.on("a")(New.client)
  return { ...cluster, programs, tally }
})
const halfway = beside(old)

describe("During a deploy", () => {
  it.effect("the leader refuses each call that a member could not apply, names it, and takes all others", () =>
    simulate(Effect.gen(function* () {
      const { failures, on, tally } = yield* halfway
      const extra = yield* on("a")(Extra.client)
      for (
        const [call, why] of [
          [tally.Reset(), `has no procedure "Reset"`],
          [tally.Add({ by: 3 }), `refuses the payload of "Add"`],
          [tally.Add({ by: 1, note: "new" }), `["note"]`],
          [extra.Add({ by: 1 }), `has no service "Extra"`],
        ] as const
      ) {
        const { _tag, message } = yield* Effect.flip<unknown, Error & { _tag: string }, never>(call)
        expect(_tag).toBe("Unavailable")
        expect(message).toMatch(/node "[bc]" could not apply this call/)
        expect(message).toContain(why)
      }
      expect(yield* tally.Add({ by: 2 })).toBe(2)
      yield* Effect.sleep("5 seconds")
      expect(failures).toEqual(new Map())
    })))

  it.effect("it refuses new services and procedures also beside nodes that do not describe theirs", () =>
    simulate(Effect.gen(function* () {
      const { failures, on, tally } = yield* beside(reticent)
      const extra = yield* on("a")(Extra.client)
      expect((yield* Effect.flip(tally.Reset())).message).toMatch(/node "[bc]" could not.*no procedure "Reset"/)
      expect((yield* Effect.flip(extra.Add({ by: 1 }))).message).toMatch(/node "[bc]" could not.*no service "Extra"/)
      expect(yield* tally.Add({ by: 2 })).toBe(2)
      yield* Effect.sleep("5 seconds")
      expect(failures).toEqual(new Map())
    })))

  it.effect("a node that lacks a service can read a snapshot, unless a call has used that service", () =>
    simulate(Effect.gen(function* () {
      const running = (...services: ReadonlyArray<ReplicatedService.Any>) =>
        founder("a", "a", { services, settings: { snapshotBytes: "64Ki" } })
      const programs = { a: running(Old, Extra) }
      const { failures, on, put, restart, status } = yield* machines(programs)
      yield* (yield* on("a")(Old.client)).Add({ by: 1 })
      yield* put("a", "long", "x".repeat(65_536))
      yield* Effect.sleep("1 second")
      expect((yield* status("a")).snapshotEnd).toBeGreaterThan(0)
      programs.a = running(Old)
      yield* restart("a")
      expect(failures).toEqual(new Map())
      programs.a = running(Extra)
      yield* restart("a")
      expect(failures.get("a")).toContain(`the snapshot has a state of service "Tally"`)
    })))

  it.effect("a member that is down still counts, until it comes back with the new version", () =>
    simulate(Effect.gen(function* () {
      const { failures, programs, restart, site, tally } = yield* halfway
      programs.b = upgraded("b")
      yield* restart("b")
      yield* site.crash(id("c"))
      yield* Effect.sleep("10 seconds")
      expect((yield* Effect.flip(tally.Reset())).message).toContain(`node "c" could not`)
      programs.c = upgraded("c")
      yield* restart("c")
      expect(yield* tally.Add({ by: 3 })).toBe(3)
      expect(failures).toEqual(new Map())
    })))

  it.effect("the leader refuses the calls of a service while nodes differ in what its middleware provides", () =>
    simulate(Effect.gen(function* () {
      const provided = { Locale: Schema.String }
      const Local = ReplicatedService.make("Tally", { ...counter, rpcs: Old.rpcs, handlers: { Add }, provided })
      const local = (node: string) => founder(node, "abc", { services: [Local] })
      const programs = { a: local("a"), b: local("b"), c: old("c") }
      const { on, restart } = yield* machines(programs)
      const add = Effect.flatMap(on("a")(Local.client), ({ Add }) => Add({ by: 1 }))
      expect((yield* Effect.flip(add)).message).toMatch(/node "[abc]" could not.*provides other values/)
      programs.c = local("c")
      yield* restart("c")
      expect(yield* add).toBe(1)
    })))

  describe("a read within a transaction goes into the log, so the leader", () => {
    function* Sum(sum: number) {
      return [sum, sum] as const
    }
    const read = <const Name extends string>(name: Name, times: ReadonlyArray<number>) =>
      Rpc.make(name, { payload: { times: Schema.Literals(times) }, success }).annotate(ReadOnly, true)
    const reading = (times: ReadonlyArray<number>) =>
      ReplicatedService.make("Tally", { ...counter, rpcs: RpcGroup.make(read("Sum", times)), handlers: { Sum } })
    const [Narrow, Wide] = [reading([1]), reading([1, 2])]
    /** Only c has the other version, and it does not lead. */
    const tallyBeside = Effect.fnUntraced(function* (other: ReplicatedService.Any) {
      const wide = (node: string) => founder(node, "abc", { services: [Wide] })
      const cluster = yield* machines({ a: wide("a"), b: wide("b"), c: founder("c", "abc", { services: [other] }) })
      while ((yield* cluster.status("a")).leader === "c") yield* cluster.restart("c")
      return { ...cluster, tally: yield* cluster.on("a")(Wide.client) }
    })

    it.effect("takes one that all nodes can apply", () =>
      simulate(Effect.gen(function* () {
        const { tally } = yield* tallyBeside({ ...Wide, version: "1" })
        expect(yield* Transaction.run(tally.Sum({ times: 2 }))).toBe(0)
      })))

    it.effect.each(
      [
        ["whose payload a member would refuse", Narrow, `refuses the payload of "Sum"`],
        ["that a member lacks", Old, `has no procedure "Sum" that only reads`],
      ] as const,
    )("refuses one %s", ([, other, why]) =>
      simulate(Effect.gen(function* () {
        const { failures, tally } = yield* tallyBeside(other)
        expect(String(yield* Effect.exit(Transaction.run(tally.Sum({ times: 2 }))))).toContain(why)
        expect(yield* tally.Sum({ times: 2 })).toBe(0)
        expect(failures).toEqual(new Map())
      })))
  })

  it("calls wait for the catalog of a member with other services, but only for five seconds", () => {
    let nowMs = 0
    const own = Catalogs.of([New])
    const digests = new Map([[id("b"), Catalogs.digestOf(own)]])
    const view = View.first(ids("abc").map((node) => ({ node, address: "" })), "raft")
    const common = new CommonServices({ self: id("a"), own, digests, view: () => view, nowMs: () => nowMs })
    const calls = new CommonCalls(common)
    const call = Call({ session: "s", request: 0, settled: 0, service: "Tally", procedure: "Reset", payload: null })
    expect(calls.refusalOf(call)).toBeUndefined()
    digests.set(id("c"), Catalogs.digestOf(Catalogs.of([Old])))
    expect(calls.refusalOf(call)).toEqual({ why: expect.stringMatching(/"c" runs other versions/) })
    nowMs = 5000
    expect(calls.refusalOf(call)).toBeUndefined()
    common.hear([{ node: id("c"), services: Catalogs.of([Old]) }], () => true)
    expect(calls.refusalOf(call)).toMatchObject({ isFinal: true })

    // It is upgraded, and later goes back. What it said in between does not count.
    digests.set(id("c"), Catalogs.digestOf(own))
    common.hear([{ node: id("c"), services: Catalogs.versionsOf(own) }], () => true)
    expect(calls.refusalOf(call)).toBeUndefined()
    digests.set(id("c"), Catalogs.digestOf(Catalogs.of([Old])))
    expect(calls.refusalOf(call)).toEqual({ why: expect.stringMatching(/"c" runs other versions/) })
  })

  it.effect("status shows which nodes run which version", () =>
    simulate(Effect.gen(function* () {
      const { status } = yield* halfway
      const rows = rowsOfVersions([...yield* Effect.forEach("abc", status), { node: id("d") }])
      expect(rows.filter(([service]) => service === "Tally" || service === "Extra" || service === "(all)")).toEqual([
        ["Extra", expect.stringMatching(/^[0-9a-f]{8}$/), "a"],
        ["Extra", "not installed", "b, c"],
        ["Tally", expect.stringMatching(/^2 \([0-9a-f]{8}\)$/), "a"],
        ["Tally", expect.stringMatching(/^[0-9a-f]{8}$/), "b, c"],
        ["(all)", "unknown", "d"],
      ])
      expect(warningsOfVersions(rows).map((warning) => /different versions of service "(\w+)"/.exec(warning)?.[1]))
        .toEqual(["Extra", "Tally"])
      expect(warningsOfVersions(rows)[0]).toContain("Calls get the leader's version")
      expect(warningsOfVersions(rows, true)[0]).toContain("Each node runs its own")
    })))
})

interface Tree {
  readonly children: ReadonlyArray<Tree>
}
const Tree = Schema.Struct({ children: Schema.Array(Schema.suspend((): Schema.Codec<Tree> => Tree)) })

describe("The description of a payload", () => {
  it.each([
    ["no payload", Schema.Void, null, {}],
    ["no fields", Schema.Struct({}), {}, { a: 1 }],
    ["a nested field", Schema.Struct({ a: Schema.Struct({ b: Schema.Struct({}) }) }), { a: { b: {} } }, {
      a: { b: {}, c: 1 },
    }],
    ["an optional field", Schema.Struct({ a: Schema.optional(Schema.Date) }), { a: null }, { a: 1 }],
    ["a bound", Schema.Int.check(Schema.isLessThan(5)), 4, 5],
    ["a pattern", Schema.String.check(Schema.isPattern(/^a+$/u)), "aa", "ab"],
    ["a recursive type", Tree, { children: [{ children: [] }] }, { children: [{ children: [], name: "" }] }],
  ])("with %s accepts what the Schema does, and no more", (_, payload, good, bad) => {
    const [service] = Catalogs.of([{ ...Old, rpcs: RpcGroup.make(Rpc.make("Add", { payload })) }])
    const check = Catalogs.checkOf(`${service?.payloads?.Add}`)
    expect([check(good), check(bad)]).toEqual([undefined, expect.any(String)])
  })

  it("that cannot be read accepts nothing, and says why", () => {
    const text = JSON.stringify({ dialect: "draft-2020-12", schema: { $ref: "#/$defs/Gone" }, definitions: {} })
    expect(Catalogs.checkOf(text)({})).toMatch(/cannot be read here: .*Gone/)
  })
})
