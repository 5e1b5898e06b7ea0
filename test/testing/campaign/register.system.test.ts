/** A day whose history uses up the checker's whole budget. */
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { ofProtocol } from "../../../src/testing/campaign/mod.ts"
import { casPaxos } from "../../../src/variants/mod.ts"
import { onRegister, type RegisterScript } from "../../catalogue/witnesses/consensus.ts"
import { a, b, c, partition, testify } from "../../catalogue/witnesses/Witness.ts"

/** Many writes end without an answer. Then all nodes lose their disks, so a read finds a value that fits no order. */
const manyInDoubt: RegisterScript = Effect.fnUntraced(function* (call, cluster) {
  yield* call(b, "acknowledged")
  const heal = partition(cluster, [b, c])
  yield* Effect.forEach(Array(40).keys(), (number) => call(a, `in doubt ${number}`), { concurrency: "unbounded" })
  yield* Effect.forEach(cluster.nodes, cluster.loseDisk)
  heal()
})

it.effect("A register's history that is too hard to search is reported as not judged, and not as unsafe", () =>
  Effect.gen(function* () {
    const verdict = yield* testify(ofProtocol(casPaxos), onRegister(casPaxos, manyInDoubt))
    expect(verdict.violations).toEqual([])
    expect(verdict.judged).toMatchObject({ "linearizability, on a day with too many unknown outcomes to search": 0 })
  }))
