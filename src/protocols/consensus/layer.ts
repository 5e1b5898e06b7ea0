/**
 * The roles of a protocol on a node, behind the `Consensus` interface.
 *
 * @module
 */
import { Effect, type Schema, type Scope } from "effect"
import { Timers } from "../../internal/time/Timers.ts"
import type { Network } from "../../network/Network.ts"
import type { Storage } from "../../storage/Storage.ts"
import { type ConsensusService, Timeout } from "../Consensus.ts"
import { type Dialogue, type Options, receiverOf, type Refused, type Roles, start } from "../Roles.ts"
import { Decided, Learn, Propose } from "./messages.ts"
import { Pending } from "./Pending.ts"

const proposal = Propose({ value: null })
const dialogue: Dialogue = { requests: [proposal, Learn({})], answer: Decided({ value: null }) }

/** Starts a node and returns its `Consensus`. The node stops when the scope closes. */
export const make: (
  protocol: Roles,
  options: Options,
) => Effect.Effect<ConsensusService, Refused, Network | Storage | Scope.Scope> = Effect.fnUntraced(
  function* (protocol, options) {
    const { timeout = "5 seconds" } = options
    const { node, roles } = yield* start(protocol, dialogue, options)
    const [proposer, learner] = [receiverOf(roles, proposal).name, receiverOf(roles, Learn({})).name]
    const { after } = yield* Timers
    const pending = yield* Effect.acquireRelease(
      Effect.sync(() => new Pending(after)),
      (pending) => Effect.sync(() => pending.stop()),
    )
    const client = yield* node.endpoint({
      name: "Consensus",
      receives: [Decided],
      onMessage: ({ value }, { instance }) => pending.answer(instance, value),
    })

    const request = (instance: string, ask: () => void) =>
      Effect.callback<Schema.Json>((resume) => {
        const request = { ask, answer: (value: Schema.Json) => resume(Effect.succeed(value)) }
        pending.add(instance, request)
        ask()
        return Effect.sync(() => pending.drop(instance, request))
      }).pipe(Effect.timeoutOrElse({ duration: timeout, orElse: () => Effect.fail(new Timeout({ instance })) }))
    const learn = (instance: string) => client.send(learner, instance, Learn({}))
    return {
      propose: (instance, value) =>
        request(instance, () => {
          learn(instance)
          client.send(proposer, instance, Propose({ value }))
        }),
      decided: (instance) => request(instance, () => learn(instance)),
    }
  },
)
