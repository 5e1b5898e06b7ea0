/**
 * What can go wrong between one process and the cluster. The faults of a day strike only nodes.
 *
 * @module
 */
import { Effect, Random, Stream } from "effect"
import { OutcomeUnknown } from "../../../../replicated/client/errors.ts"
import type { ReplicatedClientService } from "../../../../replicated/client/ReplicatedClientService.ts"

/** A client that loses some answers, and can go silent for good. */
export class Line {
  isCut = false
  readonly client: ReplicatedClientService

  constructor(own: ReplicatedClientService, onLostAnswer: () => void) {
    const passes = Effect.suspend(() => this.isCut ? Effect.never : Effect.void)
    const mayLose = Effect.fnUntraced(function* (service: string, procedure: string) {
      if (procedure === "Open" || (yield* Random.next) > 0.05) return
      onLostAnswer()
      return yield* new OutcomeUnknown({ service, procedure, problem: "the simulation lost the answer" })
    })
    this.client = {
      ...own,
      call: (call) => Effect.tap(Effect.andThen(passes, own.call(call)), mayLose(call.service, call.procedure)),
      watch: (...asked) => Stream.tap(own.watch(...asked), () => passes),
    }
  }
}
