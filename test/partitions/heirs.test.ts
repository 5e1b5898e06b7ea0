import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { Timers } from "../../src/internal/time/Timers.ts"
import type { Identity } from "../../src/model/Identity.ts"
import { NodeId } from "../../src/model/NodeId.ts"
import type { Partition } from "../../src/model/Partition.ts"
import type { Node } from "../../src/partitions/node/duty.ts"
import { hasHeir } from "../../src/partitions/node/heirs.ts"
import type { Transport } from "../../src/replicated/client/Transport.ts"
import { live } from "../support/seeds.ts"

const searchBeside = Effect.fnUntraced(function* (cluster: Identity) {
  const { after } = yield* Timers
  const count = { opened: 0, closed: 0 }
  const transport: Transport = {
    address: "a:2",
    connect: ({ opened }) => {
      count.opened++
      const cancel = after(1, () => opened(NodeId.make("a"), () => expect.fail("it was sent a request"), cluster))
      return () => {
        cancel()
        count.closed++
      }
    },
  }
  const node = { transportTo: () => transport } as unknown as Node
  const found = yield* hasHeir(node, { id: "own", members: [{}] } as unknown as Partition)
  return { ...count, found }
})

it.effect.each(["own", "stranger"])(
  "the search for a restored cluster closes its connections to any other: %s",
  (id) =>
    Effect.map(live(searchBeside({ id, name: "synod", ancestors: [] }), 1), ({ closed, found, opened }) => {
      expect(found).toBe(false)
      expect(opened).toBeGreaterThan(1)
      expect(closed).toBe(opened)
    }),
)
