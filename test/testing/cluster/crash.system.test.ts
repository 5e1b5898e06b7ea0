import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { KeyValue } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"

it.effect("a crashed node cannot call its cluster from a finalizer", () => {
  const hosts: Array<string> = []
  const work = Effect.fnUntraced(function* ({ node }: { readonly node: string }) {
    const { Put } = yield* KeyValue.client
    hosts.push(node)
    yield* Effect.addFinalizer(() => Effect.ignore(Put({ key: "last words", value: node })))
  })
  return Effect.gen(function* () {
    const { crash, heal, leader, nodes, partition } = yield* TestCluster
    yield* Effect.sleep("5 seconds")
    // A follower's client has a connection to another node.
    while ((yield* leader) === hosts.at(-1)) {
      yield* Effect.all([partition([yield* leader]), leader, heal, Effect.sleep("5 seconds")])
    }
    const runs = hosts.length
    yield* Effect.all([crash(nodes.find((node) => node === hosts.at(-1))!), Effect.sleep(1000)], { concurrency: 2 })
    expect(hosts).toHaveLength(runs)
    yield* Effect.sleep("30 seconds")
    expect(hosts).toHaveLength(runs + 1)
    expect(yield* (yield* KeyValue.client).Get({ key: "last words" })).toBeNull()
  }).pipe(Effect.provide(TestCluster.layer({ singletons: { work } })))
})
