/**
 * What happens to batches that a deposed leader puts into the log behind those of its successor. Runs Multi-Paxos in a
 * simulated world.
 */
import { describe, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { MemoryNetwork } from "../../../src/network/mod.ts"
import { elected, machines, startAll } from "../../protocols/log/machines.ts"
import { simulate } from "../../support/simulate.ts"
import { replicaOn } from "../fixture.ts"
import { ScriptedClient, valueOf } from "../ScriptedClient.ts"

/**
 * Nobody calls for an hour. Only the leader knows the time then, because the others restart and read it from the log.
 */
const idle = Effect.sleep("1 hour")

/** A leader that is cut off, and a lease of a minute that its successor has granted meanwhile. */
const succeeded = Effect.fnUntraced(function* (callsOfDeposed: number, everyMs: number) {
  const network = yield* MemoryNetwork
  const [deposed, ...rest] = yield* Effect.flatMap(startAll(machines(["a", "b", "c"] as const)), elected)
  const old = new ScriptedClient(yield* replicaOn(deposed.log, { id: deposed.machine.id }))
  yield* old.open
  yield* idle
  const others = yield* Effect.forEach(rest, ({ machine }) =>
    Effect.gen(function* () {
      yield* machine.crash
      const log = yield* machine.start
      const client = new ScriptedClient(yield* replicaOn(log, { id: machine.id }))
      yield* Effect.sleep(1000)
      return { machine, log, client }
    }))
  yield* network.partition([[deposed.machine.id], rest.map(({ machine }) => machine.id)])
  yield* Effect.forEach(
    Array.from({ length: callsOfDeposed }),
    () => Effect.delay(Effect.forkChild(old.open), everyMs),
  )
  const [next] = yield* elected(others)
  const { client } = others.find(({ machine }) => machine === next.machine) ?? expect.unreachable()
  const third = others.find(({ machine }) => machine !== next.machine) ?? expect.unreachable()
  const session = yield* client.open
  valueOf(yield* client.call(session, 0, "Leases.Put", { key: "k", value: "", forMs: 60_000 }))
  return { network, client, ids: { deposed: deposed.machine.id, next: next.machine.id, third: third.machine.id } }
})

describe("Replica: the deposed leader's time does not end its successor's lease", () => {
  it.effect("if the deposed leader's calls are passed on after it returns", () =>
    simulate(Effect.gen(function* () {
      // More calls than fit into the window. The rest wait at the deposed leader.
      const { network, client } = yield* succeeded(80, 1)
      yield* network.heal
      yield* Effect.sleep(1000)
      expect(valueOf(yield* client.query("Leases.Keys"))).toEqual(["k"])
    })))

  it.effect("if a third leader proposes the deposed leader's slots again", () =>
    simulate(Effect.gen(function* () {
      const { ids, network, client } = yield* succeeded(6, 5)
      yield* Effect.sleep(200)
      yield* network.partition([[ids.next], [ids.deposed, ids.third]])
      yield* Effect.sleep(3000)
      yield* network.heal
      yield* Effect.sleep(1000)
      expect(valueOf(yield* client.query("Leases.Keys"))).toEqual(["k"])
    })))
})
