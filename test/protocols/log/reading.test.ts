/** When a leader asks its quorum on behalf of reads, step by step. */
import { expect, it } from "vitest"
import { ReadAt, ReadIndex } from "../../../src/protocols/log/messages.ts"
import { among, clientOf, Cluster, slot, tagged } from "../multipaxos/Cluster.ts"

it("a leader asks for no confirmation while no read waits", () => {
  const cluster = new Cluster("abc")
  cluster.stand("a")
  cluster.deliver(tagged("Prepare", "Promise"))
  expect(cluster.state("a").mode._tag).toBe("Leader")
  expect(cluster.flying.filter(tagged("Confirm"))).toEqual([])
})

it("reads that found the window full get their round with the confirmation that makes room, not a heartbeat later", () => {
  const cluster = new Cluster("abc", { window: 1 })
  const client = clientOf("a")
  cluster.elect("a")
  for (const request of [0, 1]) cluster.ask("a", ReadIndex({ client, request, askedMs: 0 }))
  cluster.deliver(among("a", "b"))
  expect(cluster.answers.map(({ message }) => message)).toEqual(
    [0, 1].map((request) => ReadAt({ slot: slot(0), requests: [request] })),
  )
})
