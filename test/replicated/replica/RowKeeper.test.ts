import { expect } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { vi } from "vitest"
import { ReplicatedService, Table } from "@synod/synod"
import { OnStore } from "../../../src/replicated/machine/rows/OnStore.ts"
import { MemoryEngine } from "../../../src/storage/rows/Engine.ts"
import { Stores } from "../../../src/storage/rows/Store.ts"
import { scriptedOn, world } from "../fixture.ts"

const Files = Table.schema(Schema.Struct({ id: Schema.Int, n: Schema.Int, text: Schema.String }), {
  key: ({ id }) => id,
})
const rows = Array.from({ length: 40 }, (_, id) => ({ id, n: 0, text: "x".repeat(200_000) }))
const Archive = ReplicatedService.make("Archive", {
  rpcs: RpcGroup.make(Rpc.make("Touch", { payload: { id: Schema.Int } })),
  state: Files,
  initial: Table.fromIterable(Files, rows),
  handlers: {
    *Touch(files, { id }) {
      return [Table.modify(files, id, (file) => ({ ...file, n: file.n + 1 })), undefined]
    },
  },
})

world(
  "long rows do not pile up in the heap if their patches are short, as those of a new index are",
  (log) =>
    Effect.gen(function* () {
      const rows = { stores: new Stores(new MemoryEngine(Effect.void)), heapLength: 10_000 }
      const client = yield* scriptedOn(log, { services: [Archive], rows, compactAfterLength: 1e9 })
      const session = yield* client.open
      yield* client.call(session, 0, "Archive.Touch", { id: 0 })
      yield* Effect.sleep("1 second")
      using put = vi.spyOn(OnStore.prototype, "put")
      let mostWaiting = 0
      for (let id = 1; id < 40; id++) {
        yield* Effect.delay(client.call(session, id, "Archive.Touch", { id }), 2)
        mostWaiting = Math.max(mostWaiting, (put.mock.contexts.at(-1) as OnStore).overlay.added.size)
      }
      expect(mostWaiting).toBeLessThan(10)
    }),
)
