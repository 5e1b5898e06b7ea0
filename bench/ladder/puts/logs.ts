/**
 * The rungs with a real log: Multi-Paxos alone, and within views.
 *
 * @module
 */
import { Effect, Layer, Option } from "effect"
import type { Network } from "../../../src/network/Network.ts"
import type { Options } from "../../../src/protocols/log/layer.ts"
import { MultiPaxos, Reconfiguration, ReplicatedLog } from "../../../src/protocols/mod.ts"
import { Slot, View } from "../../../src/role/mod.ts"
import type { Storage } from "../../../src/storage/Storage.ts"
import { waitFor } from "../../live/standing.ts"
import { partsOf } from "./parts.ts"
import type { Settings, Stack } from "./Stack.ts"

const { multiPaxos } = MultiPaxos

/** No follower ever stands, however long its leader is held up. */
const optionsOf = ({ members, self }: Settings): Options => {
  const timeout = self === members[0].node ? "1 second" : "1 day"
  return { id: self, members: members.map(({ node }) => node), pace: { electionTimeout: [timeout, timeout] } }
}

const stackOf = (layerOf: (options: Options) => Layer.Layer<ReplicatedLog, unknown, Network | Storage>): Stack =>
  Effect.fnUntraced(function* (settings, apply) {
    const built = yield* Effect.provideContext(Layer.build(layerOf(optionsOf(settings))), yield* partsOf(settings))
    const log = yield* Effect.provideContext(ReplicatedLog, built)
    const runPromise = Effect.runPromiseWith(yield* Effect.context<never>())
    // A rejected promise ends the process, and so the run.
    void runPromise(log.follow(Slot.Slot.make(0), ({ commands }) => {
      for (const command of commands) apply(String(command))
      return true
    }))
    yield* waitFor(Effect.map(log.leader, Option.isSome))
    return (text: string) => void runPromise(log.propose([text]))
  })

export const protocol: Stack = stackOf(multiPaxos.layer)

export const views: Stack = stackOf((options) =>
  Reconfiguration.layer({
    ...options,
    address: options.id,
    first: View.first(options.members.map((node) => ({ node, address: node })), multiPaxos.name),
    protocols: [multiPaxos],
  })
)
