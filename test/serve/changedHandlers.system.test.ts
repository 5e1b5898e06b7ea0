/** Where every node runs the handlers, no deploy changes what a client has been told. */
import { describe, expect, it } from "@effect/vitest"
import { Duration, Effect, Exit, Fiber, Schema, Stream } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReadOnly, ReplicatedService } from "@synod/synod"
import { mencius } from "@synod/synod/variants"
import { inCluster } from "../replicated/byzantine/ScriptedCluster.ts"
import { founder, ids, machines, simulate } from "./simulated.ts"

class TooLow extends Schema.TaggedError<TooLow>()("TooLow", { price: Schema.Int }) {}

/** `Set` stores, publishes and returns the price that the code of its node names. `Bid` fails with that price. */
const pricing = (price: () => number) =>
  ReplicatedService.make("Price", {
    rpcs: RpcGroup.make(
      Rpc.make("Set", { success: Schema.Int }),
      Rpc.make("Bid", { error: TooLow }),
      Rpc.make("Get", { success: Schema.Int }).annotate(ReadOnly, true),
    ),
    state: Schema.Int,
    changes: Schema.Int,
    initial: 0,
    handlers: {
      *Set() {
        return [price(), price(), [price()]]
      },
      Bid: () => Effect.fail(new TooLow({ price: price() })),
      *Get(state) {
        return [state, state]
      },
    },
  })

const Price = pricing(() => 0)
const set = Effect.flatMap(Price.client, ({ Set }) => Set())
const bid = Effect.catchTag(
  Effect.flatMap(Price.client, ({ Bid }) => Bid()),
  "TooLow",
  ({ price }) => Effect.succeed(price),
)
const get = Effect.flatMap(Price.client, ({ Get }) => Get())
const stale = Effect.flatMap(Price.stale, ({ Get }) => Effect.map(Get(), ({ value }) => value))
const watch = Effect.map(Stream.runCollect(Stream.take(Price.watch({ from: 1 }), 1)), ([one]) => one?.changes[0])
const soon = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.map(Effect.exit(Effect.timeout(effect, "6 seconds")), (exit) => Exit.isSuccess(exit) ? exit.value : "nothing")

describe("Under PBFT", () => {
  const noResults = { path: "results", find: () => undefined, add: () => {}, dropBefore: () => {} }
  const withPrices = (prices: Record<string, number>) => ({
    own: (node: string) => ({ services: [pricing(() => prices[node]!)] }),
  })

  it.effect.each(
    [
      ["a minority has other code", { a: 2, b: 1, c: 1, d: 1 }, 1],
      ["half of the nodes have other code", { a: 2, b: 2, c: 1, d: 1 }, "nothing"],
    ] as const,
  )("calls, reads and watches show only a quorum's result if %s", ([, prices, price]) =>
    inCluster(function* () {
      const watching = yield* Effect.forkScoped(soon(watch))
      expect([yield* soon(set), yield* soon(get), yield* Fiber.join(watching)]).toEqual([price, price, price])
    }, withPrices(prices)))

  it.effect("a node syncs its results before it answers", () => {
    const [unsynced, whenAnswered] = [new Set<string>(), new Set<boolean>()]
    const resultsOf = (node: string) => ({
      ...noResults,
      add: () => unsynced.add(node),
      sync: () => unsynced.delete(node),
    })
    return inCluster(function* (cluster) {
      cluster.says = (node, response) => (whenAnswered.add(unsynced.has(node)), [response])
      yield* set
      expect([...whenAnswered]).toEqual([false])
    }, { own: (node) => ({ services: [Price], results: resultsOf(node) }) })
  })

  it.effect("a node stops if another Schema may hide that a handler has changed", () => {
    const services = [{ name: "Price", stateSchema: 0, state: 7, isWritten: true, outputs: 0 }]
    let wanted = -1
    const find = (slot: number, seed: number) => wanted === slot ? { slot, seed, services } : undefined
    const failure = Effect.flip(inCluster(function* (cluster) {
      yield* set
      wanted = cluster.decided.length
      yield* get
    }, { own: () => ({ services: [Price], results: { ...noResults, find } }) }))
    return Effect.map(failure, (error) => expect(`${error}`).toMatch(/another Schema.*synod snapshot/))
  })

  it.effect("a call that no quorum answers alike names the cure", () =>
    inCluster(function* () {
      expect(`${yield* Effect.flip(set)}`).toContain("all nodes must run the same code")
    }, withPrices({ a: 2, b: 2, c: 1, d: 1 })))
})

describe("Under Mencius", () => {
  /** Three nodes without a file of results, as after a power cut. */
  const deployed = Effect.fnUntraced(function* (prices: Record<string, number>) {
    const member = (node: string) =>
      founder(node, "abc", {
        protocols: [mencius],
        services: [pricing(() => prices[node]!)],
        settings: { protocol: "mencius" },
      })
    const cluster = yield* machines({ a: member("a"), b: member("b"), c: member("c") })
    const crash = (nodes: string) => Effect.forEach(ids(nodes), (node) => cluster.site.crash(node), { concurrency: 3 })
    const start = Effect.fnUntraced(function* (nodes: string, price: number) {
      yield* crash(nodes)
      cluster.failures.clear()
      for (const node of nodes) prices[node] = price
      yield* Effect.forEach(ids(nodes), (node) => cluster.site.restart(node))
      yield* Effect.sleep("5 seconds")
    })
    return { ...cluster, crash, start }
  })

  it.effect("a node with other code shows its result to no call, read or watch, and stops", () =>
    simulate(Effect.gen(function* () {
      const { failures, on } = yield* deployed({ a: 1, b: 1, c: 2 })
      const seen = new Set<unknown>()
      for (const read of [get, stale]) {
        yield* Effect.forkScoped(
          on("c")(Effect.replicateEffect(Effect.delay(Effect.map(soon(read), (n) => seen.add(n)), 1), 40)),
        )
      }
      yield* Effect.forkScoped(on("c")(Effect.map(soon(watch), (n) => seen.add(n))))
      yield* Effect.forkScoped(on("c")(Effect.delay(Effect.map(soon(set), (n) => seen.add(n)), 20)))
      yield* Effect.sleep("7 seconds")
      expect([seen.has(0), seen.has(2), yield* on("a")(get)]).toEqual([true, false, 1])
      expect([...failures]).toEqual([[
        "c",
        expect.stringContaining("start c with the version of the services that the"),
      ]])
    })))

  it.effect("a node whose error has another field shows it to nobody, and stops", () =>
    simulate(Effect.gen(function* () {
      const { failures, on } = yield* deployed({ a: 1, b: 1, c: 2 })
      expect(yield* soon(on("c")(bid))).not.toBe(2)
      expect([yield* on("a")(bid), [...failures.keys()]]).toEqual([1, ["c"]])
    })))

  it.effect("two nodes that differ answer nothing and say why, until the third decides", () =>
    simulate(Effect.gen(function* () {
      const { crash, failures, on, start, status } = yield* deployed({ a: 1, b: 2, c: 1 })
      yield* crash("c")
      expect([yield* soon(on("a")(set)), yield* soon(on("b")(stale))]).toEqual(["nothing", "nothing"])
      expect((yield* status("a")).warnings.join()).toContain("no majority has confirmed its results")
      yield* start("c", 2)
      expect([yield* on("b")(get), [...failures.keys()]]).toEqual([2, ["a"]])
    })))

  it.effect("an answer outlasts its node, even if the others start again with new code", () =>
    simulate(Effect.gen(function* () {
      const { crash, failures, on, start } = yield* deployed({ a: 1, b: 1, c: 1 })
      expect(yield* on("a")(set)).toBe(1)
      yield* Effect.andThen(crash("abc"), start("bc", 2))
      // The answer needed the vote of only one of them. Once that has stopped, the other may never learn of the votes.
      expect(failures.size).toBeGreaterThan(0)
      for (const node of ids("bc")) {
        if (failures.has(node)) expect(failures.get(node)).toContain("differs from the majority")
        else expect([yield* on(node)(soon(get)), yield* on(node)(soon(stale))]).not.toContain(2)
      }
      yield* start("bc", 1)
      expect(yield* on("b")(get)).toBe(1)
    })))

  it.effect("a call takes three round trips between nodes", () =>
    simulate(Effect.gen(function* () {
      const { on, site } = yield* deployed({ a: 1, b: 1, c: 1 })
      yield* on("a")(set)
      const directions = ids("abc").flatMap((from) => ids("abc").map((to) => [from, to] as const))
      const link = { minDelayMs: 20, maxDelayMs: 20, loss: 0, duplication: 0, reordering: 0 }
      site.hinder({ _tag: "Disturb", directions: directions.filter(([from, to]) => from !== to), ...link })
      yield* Effect.sleep("1 second")
      const [time] = yield* Effect.timed(on("a")(set))
      expect(Duration.toMillis(time)).toBe(6 * 20)
    })))
})
