/** Which nodes a client learns of. */
import { expect, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { TestClock } from "effect/testing"
import type { Identity } from "../../../src/model/Identity.ts"
import { NodeId } from "../../../src/model/NodeId.ts"
import * as View from "../../../src/model/View.ts"
import * as ReplicatedClient from "../../../src/connect/ReplicatedClient.ts"
import type { Transport } from "../../../src/replicated/client/Transport.ts"
import type { Status } from "../../../src/replicated/wire/messages.ts"

const viewOf = (members: string, number: number): View.View => ({
  ...View.first(Array.from(members, (name) => ({ node: NodeId.make(name), address: name })), "raft"),
  number,
})

it.effect("A client follows the views of a restored cluster, whose numbers begin again", () =>
  Effect.gen(function* () {
    let cluster: Identity = { name: "old", id: "old", ancestors: [] }
    let view = viewOf("ab", 5)
    const breaks: Array<() => void> = []
    const transportTo = ({ address }: { readonly address: string }): Transport => ({
      address,
      connect: ({ lost, opened, responded }) => {
        if (!View.lists(view, NodeId.make(address))) return (lost("it is down"), () => {})
        breaks.push(() => lost("it has stopped"))
        opened(NodeId.make(address), (request) => {
          if (request._tag !== "AskStatus" || (request.afterView ?? 0) >= view.number) return
          responded({ _tag: "Status", id: request.id, view } as Status)
        }, cluster)
        return () => {}
      },
    })
    const { status } = yield* ReplicatedClient.make([transportTo({ address: "a" })], { transportTo })
    const addresses = Effect.map(status, (nodes) => nodes.map(({ address }) => address))
    expect(yield* addresses).toEqual(["a", "b"])

    cluster = { name: "new", id: "new", ancestors: ["old"] }
    view = viewOf("ac", 2)
    for (const stop of breaks.splice(0)) stop()
    expect(yield* addresses).toEqual(["a", "c"])
  }))

const vacating = (left: string, view: View.View): View.View => ({ ...view, vacated: viewOf(left, 1).members })

/** A client that was given only `a`, and a cluster that has moved from there to `b`. */
const moved = Effect.gen(function* () {
  const cluster = { running: "ab", view: vacating("a", viewOf("b", 2)), watchedAt: [] as Array<string> }
  const breaks: Array<() => void> = []
  const transportTo = ({ address }: { readonly address: string }): Transport => ({
    address,
    connect: ({ lost, opened, responded }) => {
      if (!cluster.running.includes(address)) return (lost("it is down"), () => {})
      if (address === "b") breaks.push(() => lost("it has stopped"))
      opened(NodeId.make(address), (request) => {
        if (request._tag === "Watch") cluster.watchedAt.push(address)
        if (request._tag !== "AskStatus" || (request.afterView ?? 0) >= cluster.view.number) return
        responded({ _tag: "Status", id: request.id, view: cluster.view } as Status)
      }, { name: "own", id: "own", ancestors: [] })
      return () => {}
    },
  })
  const { status, watch } = yield* ReplicatedClient.make([transportTo({ address: "a" })], { transportTo })
  const addresses = Effect.map(Effect.andThen(status, status), (nodes) => nodes.map(({ address }) => address))
  const run = (nodes: string) => {
    cluster.running = nodes
    for (const stop of breaks.splice(0)) stop()
  }
  expect(yield* addresses).toEqual(["b"])
  return { addresses, cluster, run, watch }
})

it.effect("A client tries its own addresses again once the nodes that it has followed are gone", () =>
  Effect.gen(function* () {
    const { addresses, cluster, run } = yield* moved

    // The cluster only restarts.
    run("")
    expect(yield* addresses).toEqual(["b", "a"])
    run("b")
    expect(yield* addresses).toEqual(["b"])

    // It moves back, unseen by the client.
    cluster.view = vacating("b", viewOf("a", 3))
    run("a")
    expect(yield* addresses).toEqual(["a"])
  }))

it.effect("A watch at the leader goes on past such an address if it is down", () =>
  Effect.gen(function* () {
    const { cluster, run, watch } = yield* moved
    yield* Effect.forkScoped(Stream.runDrain(watch("Counter", null, { atLeader: true })), { startImmediately: true })
    run("")
    yield* TestClock.adjust("1 second")
    run("b")
    yield* TestClock.adjust("1 second")
    expect(cluster.watchedAt).toEqual(["b", "b"])
  }))
