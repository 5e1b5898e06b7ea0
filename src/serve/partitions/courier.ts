/**
 * Carries the letters of one type of actor to one other partition. Every step is safe to repeat, so two leaders do no harm.
 *
 * @module
 */
import { Effect, Stream } from "effect"
import { knobs } from "../../internal/knobs.ts"
import { ownerOf, type Partition, type Range } from "../../model/Partition.ts"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import type { Channel, contractOf } from "../../services/partitions/letters.ts"
import { clientAt, type Duty } from "./duty.ts"

/** Runs until a call fails. It goes round the channels, so one whose receiver has no room holds up no others. */
export const carry = Effect.fnUntraced(
  function* (duty: Duty, { client, live }: ReturnType<typeof contractOf>, to: Partition, range: Range) {
    const [here, there] = [yield* client, yield* clientAt(duty, to, client)]
    const { directory, from } = duty.local.ownership.state
    const sender = { from, id: ownerOf(directory, from).id }
    const round = Effect.gen(function* () {
      let dropped = 0
      for (let after: Channel | null = null;;) {
        const letters: Effect.Success<ReturnType<typeof read>> = yield* read(after)
        const last = letters.at(-1)
        if (last === undefined) return dropped
        dropped += yield* here["~letters.Drop"]({ received: yield* there["~letters.Accept"]({ sender, letters }) })
        after = { source: last.source, target: last.target }
      }
    })
    const read = (after: Channel | null) => here["~letters.Waiting"]({ range, after, limit: knobs.lettersPerCall })
    const first = live["~letters.Waiting"]({ range, after: null, limit: 1 })
    while (true) {
      yield* Stream.runHead(Stream.filter(first, ({ length }) => length > 0))
      if ((yield* round) === 0) yield* Effect.sleep("250 millis")
    }
  },
  (effect, { partitions }) => Effect.provideService(effect, ReplicatedClient, partitions.home),
)
