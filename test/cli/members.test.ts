/** What `synod members` prints about a simulated cluster. */
import { describe, expect, it } from "@effect/vitest"
import { Clock, Effect, Fiber, Layer, Stdio } from "effect"
import { TestConsole } from "effect/testing"
import * as Members from "../../src/cli/members.ts"
import { MemoryNetwork } from "../../src/network/mod.ts"
import { ReplicatedLog, Views } from "../../src/protocols/mod.ts"
import type { Transport } from "../../src/replicated/client/Transport.ts"
import { ReplicatedClient } from "../../src/replicated/mod.ts"
import { makeReplica } from "../../src/replicated/replica/Replica.ts"
import { id } from "../protocols/log/machines.ts"
import { cluster, contact } from "../protocols/reconfiguration/cluster.ts"
import { simulate } from "../support/simulate.ts"

/** Starts a, b and c, and then lets only the nodes of a group reach each other. Clients reach all of them. */
const split = Effect.fnUntraced(function* (...groups: ReadonlyArray<string>) {
  const start = cluster("abc")
  const replicas = yield* Effect.forEach(
    "abc",
    Effect.fnUntraced(function* (name) {
      const { log, views } = yield* start(name)
      const parts = Layer.merge(Layer.succeed(ReplicatedLog, log), Layer.succeed(Views, views))
      return [name, yield* Effect.provide(makeReplica({ id: id(name), services: [] }), parts)] as const
    }),
  )
  yield* Effect.sleep("2 seconds")
  yield* (yield* MemoryNetwork).partition(groups.map((group) => Array.from(group, id)))
  yield* Effect.sleep("3 seconds")
  /** Runs a command as a client of these nodes, which asks them in this order. Returns its lines, with any error last. */
  return <E extends Error>(nodes: string, command: Effect.Effect<void, E, ReplicatedClient | Stdio.Stdio>) => {
    const given = Array.from(nodes).flatMap((node) => replicas.filter(([name]) => name === node))
    return Effect.gen(function* () {
      const error = yield* Effect.match(command, { onSuccess: () => [], onFailure: ({ message }) => [message] })
      return [...yield* TestConsole.logLines, ...error].join("\n").split("\n")
    }).pipe(Effect.provide([
      ReplicatedClient.layerMemory(Object.fromEntries(given), { isFirstNearest: true }),
      Stdio.layerTest({}),
      TestConsole.layer,
    ]))
  }
})

describe("synod members", () => {
  it.effect("shows what the majority sees, although it first asks a node that is cut off", () =>
    simulate(Effect.gen(function* () {
      const synod = yield* split("ab", "c")
      const lines = yield* synod("cab", Members.list)
      expect(lines.filter((line) => line.includes("away"))).toEqual([expect.stringMatching(/^\| c /)])
      expect(lines.at(-1)).toBe("View 1 runs multi-paxos. The cluster can lose no further member and still serve.")
    })))

  it.effect.each([["c", ["ab", "c"]], ["cab", ["a", "b", "c"]]] as const)(
    "at %s says at once which node finds no majority",
    ([nodes, groups]) =>
      simulate(Effect.gen(function* () {
        const synod = yield* split(...groups)
        const startMs = yield* Clock.currentTimeMillis
        expect((yield* synod(nodes, Members.list)).at(-1)).toContain(
          "No majority answers: the cluster needs the votes of 2 of its 3 members, and c does not reach a, b.",
        )
        expect((yield* Clock.currentTimeMillis) - startMs).toBeLessThan(1000)
      })),
  )
})

it("a change that lacks votes although all members run does not advise starting them", () => {
  const problem = "there is no quorum: sequencer needs its leader, and b has no vote yet"
  const change = { _tag: "Remove", node: id("c") } as const
  const { message } = new Members.ChangeUnconfirmed({ change, problem, shortage: "votes" })
  expect(message).toContain("All members run")
})

it.effect("a change to a protocol that the nodes lack is refused with a code", () =>
  simulate(Effect.gen(function* () {
    const refusal = Effect.flip(Members.change({ _tag: "Protocol", protocol: "zab" }))
    const check = Effect.map(Effect.orDie(refusal), (error) => expect(error).toMatchObject({ code: "NoProtocol" }))
    yield* (yield* split("abc"))("a", check)
  })))

describe("synod members remove", () => {
  const removeC = Members.change({ _tag: "Remove", node: id("c") })

  it.effect("says that the majority is missing, while it waits and when it gives up", () =>
    simulate(Effect.gen(function* () {
      const lines = yield* (yield* split("a", "b", "c"))("a", removeC)
      const why = "the cluster needs the votes of 2 of its 3 members, and a does not reach b, c"
      expect(lines).toEqual([
        `waiting for a majority: ${why}`,
        expect.stringContaining(`there is no majority: ${why}. Start the members that are down`),
      ])
    })))

  it.effect("says that a change may still take effect, if the majority goes away after it was proposed", () =>
    simulate(Effect.gen(function* () {
      const synod = yield* split("abc")
      const network = yield* MemoryNetwork
      const removing = yield* Effect.forkChild(synod("abc", removeC))
      // The survey has asked all nodes by then, and waits for c.
      yield* network.partition([[id("a"), id("b")], [id("c")]])
      yield* Effect.delay(network.partition([[id("a")], [id("b")], [id("c")]]), 100)
      expect((yield* Fiber.join(removing)).at(-1)).toMatch(
        /^the change is not confirmed, but may still take effect.*keep node c running.*synod members add c=/,
      )
    })))

  it.effect("says that nothing was done only if it has reached no node", () =>
    simulate(Effect.gen(function* () {
      const down: Transport = { address: "down", connect: ({ lost }) => (lost("connection refused"), () => {}) }
      const { message } = yield* Effect.flip(
        Effect.provide(removeC, [ReplicatedClient.layer([down]), Stdio.layerTest({})]),
      )
      expect(message).toContain("never will be")
    })))

  it.effect("goes on to the majority if it first asks a node that is cut off", () =>
    simulate(Effect.gen(function* () {
      const lines = yield* (yield* split("ab", "c"))("cab", removeC)
      expect(lines.at(-1)).toBe("done, in view 2: c is not in the cluster; the members are a, b")
    })))

  it.effect("of a learner ends the command that waits for it", () =>
    simulate(Effect.gen(function* () {
      const synod = yield* split("abc")
      const adding = yield* Effect.forkChild(synod("abc", Members.change({ _tag: "Add", ...contact("d") })))
      yield* Effect.delay(synod("abc", Members.change({ _tag: "Remove", node: id("d") })), "3 seconds")
      expect((yield* Fiber.join(adding)).at(-1)).toBe(
        "the change is refused: a later change has overruled it. Repeat it if you still want it",
      )
    })))
})
