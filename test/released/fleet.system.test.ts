/** `fleet/` is a backup of two partitions that 64d52d36 has made, while messages, timers and jobs waited in both. */
import { expect } from "@effect/vitest"
import { Effect } from "effect"
import { Actor, Table } from "@synod/synod"
import { restore, resume, scenario, succeed, until } from "../partitions/deployment.ts"
import { depots, key, Stop, Van, vans } from "./fleet.ts"

/** The nodes share the command's thread, and on a busy machine they may keep it for longer than the default timeout. */
const patient = ["--timeout", "1 minute"]

const declared = vans(
  true,
  Actor.make("Van", { key, rpcs: Van.rpcs, partitionKey: "depot" }),
  Table.schema(Stop, { key: "number", indexes: { town: "town" } }),
)

for (const [program, service] of Object.entries({ "the same program": vans(true), "declared keys": declared })) {
  scenario(`a split deployment of 64d52d36 goes on under ${program}`, function* () {
    const zero = yield* restore("test/released/fleet", 0, [service])
    const one = yield* restore("test/released/fleet", 1, [service])
    expect(yield* resume([zero, one], ...patient)).toMatchObject({ code: 0, err: "" })
    const at = yield* Effect.provide(Van.client, zero.context)
    const fleet = depots.map((depot) => at({ depot, van: 1 }))
    expect(yield* Effect.forEach(fleet, (van) => van.Count({ town: "Ulm" }))).toEqual([100, 100, 100, 100])

    yield* Effect.forEach(fleet, (van) => van.Wake())
    yield* succeed("messages", "retry", "--type", "Van", ...zero.flags)
    for (const van of fleet) {
      const heard = yield* until(van.Heard(), ({ length }) => length >= 4)
      expect(heard.toSorted()).toEqual(["goodbye", "hello", "job", "timer"])
      expect(heard.indexOf("hello")).toBeLessThan(heard.indexOf("goodbye"))
    }
  })
}

scenario("synod queues shows the jobs that have waited in a backup of 64d52d36", function* () {
  const nodes = yield* Effect.forEach([0, 1], (partition) => restore("test/released/fleet", partition, [vans(false)]))
  expect(yield* resume(nodes, ...patient)).toMatchObject({ code: 0, err: "" })
  const lists = Effect.forEach(
    nodes,
    ({ flags }, partition) =>
      succeed("queues", "list", "--queue", "job/Report", "--partition", `${partition}`, ...flags),
  )
  // A job names its actor only once a worker has taken it over from the queue.
  const listed = yield* until(lists, (texts) => depots.every((depot) => texts.join().includes(depot)))
  expect(listed.join()).toContain("no radio")
})
