/** Deployed nodes that share transactions with the clusters in their settings. Most clusters here have one node. */
import { describe, expect, it } from "@effect/vitest"
import { Console, Context, Effect, Fiber, Layer, Schema, type Scope, Stdio } from "effect"
import { Rpc, RpcGroup, RpcMiddleware } from "effect/rpc"
import { TestConsole } from "effect/testing"
import { Json } from "../../src/cli/output.ts"
import * as Command from "../../src/cli/transactions.ts"
import { KeyValue, ReplicatedClient, ReplicatedService, Transaction } from "../../src/mod.ts"
import * as Membership from "../../src/model/Membership.ts"
import { type Decided, keeping, restore } from "../../src/protocols/log/Engine.ts"
import * as ViewsDisk from "../../src/protocols/reconfiguration/diskLayer.ts"
import { ReplicatedLog } from "../../src/protocols/ReplicatedLog.ts"
import * as Members from "../../src/replicated/client/Members.ts"
import type { Listener, Transport } from "../../src/replicated/client/Transport.ts"
import type { Request } from "../../src/replicated/wire/messages.ts"
import { capture } from "../../src/serve/backup/route.ts"
import { MaxMemoryBytes } from "../../src/serve/limits.ts"
import { builtIn } from "../../src/serve/protocols.ts"
import type { Program } from "../../src/testing/cluster/Site.ts"
import { applyAll, set } from "../storage/model.ts"
import { founder, id, machines, simulate } from "./simulated.ts"

type Programs = Record<string, Program | undefined>

const alone = (node: string, cluster: string, clusters?: string, more: Partial<Program> = {}) =>
  founder(node, node, { ...more, settings: { cluster, ...clusters && { clusters } } })

/** Paris on machine p, and Tokyo on machine t. Machine r is idle. */
const known = (more: Partial<Program> = {}): Programs => ({
  p: alone("p", "paris", "tokyo=t:2", more),
  t: alone("t", "tokyo", "paris=p:2", more),
  r: undefined,
})

const start = Effect.fnUntraced(function* (programs: Programs) {
  const all = yield* machines(programs)
  const clientOf = (host: string, wrap = (same: Transport) => same) =>
    Layer.build(ReplicatedClient.layer([wrap(all.site.reach(`${host}:2`))]))
  const storeOf = (...to: Parameters<typeof clientOf>) =>
    Effect.flatMap(clientOf(...to), (client) => Effect.provide(KeyValue.client, client))
  return {
    ...all,
    clientOf,
    storeOf,
    /** Writes a key in two clusters, and then does something before the commit. */
    putBoth: Effect.fnUntraced(
      function* (hosts: string, key: string, then: Effect.Effect<unknown, unknown> = Effect.void) {
        const stores = yield* Effect.forEach(hosts, (host) => storeOf(host))
        yield* Transaction.run(Effect.andThen(Effect.forEach(stores, ({ Put }) => Put({ key, value: "x" })), then))
      },
      Effect.scoped,
    ),
    list: (host: string) => Effect.delay(all.on(host)(Transaction.list), "4 seconds"),
    /** Restores a backup on machine r. */
    restored: Effect.fnUntraced(function* (backup: Decided, program: Program) {
      const kept = keeping(backup, id("r"))
      const { state } = restore(kept.state)
      const writes = yield* (yield* ViewsDisk.make(builtIn, id("r"))).found({ ...kept, state }, "multi-paxos")
      const record = Membership.restored("r", { end: state.chosen, contents: "the same" })
      const label = { isReplaced: false, membership: yield* Schema.encodeEffect(Membership.Membership)(record) }
      yield* all.site.crash(id("r"))
      all.site.hardware(id("r")).disk.putBack(applyAll([...writes, set("label", label)]))
      programs.r = program
      yield* all.restart("r")
    }),
  }
})

const test = (name: string, body: () => Generator<Effect.Effect<unknown, unknown, Scope.Scope>, void, never>) =>
  it.effect(name, () => simulate(Effect.gen(body)))

const messageOf = <R>(effect: Effect.Effect<unknown, unknown, R>) => Effect.map(Effect.flip(effect), String)

/** A transport that changes requests on their way, and can drop responses. */
const tampered =
  (change: (request: Request) => Request, isLost = () => false) => (transport: Transport): Transport => ({
    ...transport,
    connect: (listener: Listener) =>
      transport.connect({
        ...listener,
        opened: (node, send, cluster) => listener.opened(node, (request) => send(change(request)), cluster),
        responded: (response) => isLost() ? undefined : listener.responded(response),
      }),
  })

describe("a transaction is refused with the cure, and leaves nothing behind,", () => {
  test("if either cluster does not list the other", function* () {
    const { has, list, putBoth } = yield* start({ ...known(), t: alone("t", "tokyo") })
    for (const hosts of ["pt", "tp"]) {
      expect(yield* messageOf(putBoth(hosts, "k"))).toContain(
        'the setting "clusters" of cluster "tokyo" does not list cluster "paris"; add it at every node',
      )
    }
    expect(yield* Effect.all([has("p", "k"), has("t", "k"), list("p"), list("t")])).toEqual([false, false, [], []])
  })

  test("if the clusters have one name, until they list each other by id", function* () {
    const programs = { p: alone("p", "synod"), t: alone("t", "synod") }
    const { has, putBoth, restart, status } = yield* start(programs)
    const [p, t] = [(yield* status("p")).cluster?.id, (yield* status("t")).cluster?.id]
    expect(yield* messageOf(putBoth("pt", "k"))).toContain(`by its id; add ${p} at the nodes of ${t}`)
    Object.assign(programs, { p: alone("p", "synod", `${t}=t:2`), t: alone("t", "synod", `${p}=p:2`) })
    yield* Effect.andThen(Effect.forEach("pt", restart), putBoth("pt", "k"))
    expect(yield* has("t", "k")).toBe(true)
  })

  test("if a third cluster answers at the listed address", function* () {
    const { has, putBoth } = yield* start({ ...known(), t: alone("t", "tokyo", "paris=r:2"), r: alone("r", "rome") })
    expect(yield* messageOf(putBoth("pt", "k"))).toMatch(/by its setting "clusters".* it belongs to cluster "rome"/)
    expect(yield* has("p", "k")).toBe(false)
  })

  test("if no node answers at the listed address", function* () {
    const { has, putBoth } = yield* start({ ...known(), t: alone("t", "tokyo", "paris=r:2") })
    expect(yield* messageOf(putBoth("pt", "k"))).toContain(
      "check that it runs, and that these are its ports for clients",
    )
    expect(yield* has("p", "k")).toBe(false)
  })
})

describe("a node", () => {
  test("follows the members of another cluster, and reaches one that was founded anew", function* () {
    const programs = known()
    const { has, list, on, putBoth, restart, site } = yield* start(programs)
    yield* putBoth("pt", "first")
    programs.r = { ...founder("r"), settings: { cluster: "tokyo", clusters: "paris=p:2", join: "t:2" } }
    yield* restart("r")
    yield* on("t")(Members.change({ _tag: "Add", node: id("r"), address: "r:1:2" }))
    yield* on("r")(Members.change({ _tag: "Remove", node: id("t") }))
    yield* Effect.andThen(site.loseDisk(id("t")), putBoth("pr", "moved"))
    expect([yield* has("r", "moved"), yield* list("p")]).toEqual([true, []])

    programs.r = alone("r", "tokyo", "paris=p:2")
    site.assign("t", id("r"))
    yield* site.crash(id("r"))
    site.hardware(id("r")).disk.putBack(applyAll([]))
    yield* Effect.andThen(restart("r"), putBoth("pr", "anew"))
    expect([yield* has("r", "moved"), yield* has("r", "anew"), yield* list("p")]).toEqual([false, true, []])
  })

  test("that is full still admits decisions", function* () {
    const { has, list, put, putBoth } = yield* start(known({ references: Context.make(MaxMemoryBytes, 200_000) }))
    const fill = (host: string) => {
      let count = 0
      return messageOf(Effect.forever(Effect.suspend(() => put(host, `${count++}`, "x".repeat(50_000)))))
    }
    const refusals: Array<string> = []
    yield* putBoth(
      "pt",
      "k",
      Transaction.outside(Effect.map(Effect.forEach("pt", fill), (all) => refusals.push(...all))),
    )
    expect(refusals).toEqual([expect.stringContaining("memory"), expect.stringContaining("memory")])
    expect(yield* Effect.all([has("p", "k"), has("t", "k"), list("p"), list("t")])).toEqual([true, true, [], []])
  })

  test("runs middleware for the calls of a transaction, and refuses those of a guest", function* () {
    class Denied extends Schema.TaggedError<Denied>()("Denied", {}) {}
    class Auth extends RpcMiddleware.Service<Auth>()("Auth", { error: Denied }) {}
    const Door = ReplicatedService.make("Door", {
      rpcs: RpcGroup.make(Rpc.make("Enter", { success: Schema.Int })).middleware(Auth),
      open: true,
      state: Schema.Int,
      initial: 0,
      handlers: {
        *Enter(count) {
          return [count + 1, count + 1]
        },
      },
    })
    const auth = Layer.succeed(
      Auth,
      (handler, { headers }) => headers.key === "open" ? handler : Effect.fail(new Denied()),
    )
    const { clientOf, has, storeOf } = yield* start(known({ services: [Door.provide(auth)] }))
    const asGuest = tampered((request) => "service" in request ? { ...request, guest: "anybody" } : request)
    const [store, door] = [yield* storeOf("p"), yield* Effect.provide(Door.client, yield* clientOf("t"))]
    const guest = yield* Effect.provide(Door.client, yield* clientOf("t", asGuest))
    const enter = (by: typeof door, key: string) =>
      Transaction.run(Effect.andThen(store.Put({ key, value: "x" }), by.Enter(undefined, { headers: { key } })))
    expect([yield* Effect.flip(enter(door, "wrong")), yield* has("p", "wrong")]).toEqual([new Denied(), false])
    expect(yield* messageOf(enter(guest, "open"))).toContain("token")
    expect([yield* has("p", "open"), yield* enter(door, "open")]).toEqual([false, 1])
    expect(yield* guest.Enter(undefined, { headers: { key: "open" } })).toBe(2)
  })
})

test("a lost answer to the commit is OutcomeUnknown, and both clusters commit", function* () {
  const { has, storeOf } = yield* start(known())
  let isLost = false
  const stores = [yield* storeOf("p", tampered((same) => same, () => isLost)), yield* storeOf("t")]
  const puts = Effect.forEach(stores, ({ Put }) => Put({ key: "k", value: "x" }))
  const error = yield* Effect.flip(Transaction.run(Effect.map(puts, () => isLost = true)))
  expect([error._tag, yield* has("p", "k"), yield* has("t", "k")]).toEqual(["OutcomeUnknown", true, true])
})

describe("after a restore", () => {
  /** Commits in Paris while Tokyo is down, with a backup of one of them from just before. */
  const stuck = Effect.fnUntraced(function* (programs: Programs, backedUp: string) {
    const all = yield* start(programs)
    yield* all.putBoth("pt", "first")
    const backups: Array<Decided> = []
    const backUp = all.on(backedUp)(Effect.map(Effect.flatMap(ReplicatedLog, capture), (one) => backups.push(one)))
    yield* all.putBoth("pt", "k", Effect.andThen(backUp, all.site.crash(id("t"))))
    return { ...all, backup: yield* Effect.fromNullishOr(backups[0]) }
  })

  test("of a participant, its home tells it of the commit once the settings list the new cluster", function* () {
    const programs = known()
    const { backup, has, list, putBoth, restart, restored } = yield* stuck(programs, "t")
    yield* restored(backup, alone("r", "osaka"))
    programs.p = alone("p", "paris", "osaka=r:2")
    yield* restart("p")
    expect([yield* list("p"), yield* list("r"), yield* has("r", "k")]).toEqual([[], [], true])
    programs.r = alone("r", "osaka", "paris=p:2")
    yield* Effect.andThen(restart("r"), putBoth("rp", "next"))
  })

  test("of a home, a participant keeps its locks until the operator ends the transaction", function* () {
    const programs = known()
    const { backup, has, list, on, restart, restored, site } = yield* stuck(programs, "p")
    yield* site.crash(id("p"))
    yield* restored(backup, alone("r", "lyon", "tokyo=t:2"))
    programs.t = alone("t", "tokyo", "lyon=r:2")
    yield* restart("t")
    const { name } = yield* Effect.fromNullishOr((yield* list("t"))[0])
    const said = (command: Effect.Effect<void, Error, ReplicatedClient | Stdio.Stdio>, isJson = false) =>
      Effect.andThen(Effect.catch(on("t")(command), ({ message }) => Console.log(message)), TestConsole.logLines).pipe(
        Effect.map((lines) => lines.join("\n").replace(/ +/g, " ")),
        Effect.provideService(Json, isJson),
        Effect.provide([Stdio.layerTest({}), TestConsole.layer], { local: true }),
      )
    const table = yield* said(Command.list)
    expect(table).toMatch(
      new RegExp(`\\| ${name} \\| open \\| paris \\| \\d+s \\| \\d in KeyValue \\| cluster paris \\|`),
    )
    expect(table).toMatch(
      /1 transaction cannot end: .* restored from a backup, and no longer knows what it has decided/,
    )
    expect(JSON.parse(yield* said(Command.list, true))).toMatchObject({ name, home: { name: "paris" } })
    expect(yield* said(Command.end("x.1", "aborted"))).toContain("cannot end x.1 as aborted: this cluster has no such")

    const read = yield* Effect.forkChild(has("t", "k"))
    expect(yield* said(Command.end(name, "aborted"))).toBe(`${name} is aborted in this cluster`)
    expect([yield* Fiber.join(read), yield* has("r", "k"), yield* list("r")]).toEqual([false, false, []])
    expect(yield* said(Command.list)).toBe("No transaction is open.")
  })
})
