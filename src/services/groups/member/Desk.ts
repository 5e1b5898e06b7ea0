/**
 * The questions and jobs that wait for a member. It answers them one at a time, and drops those that nobody waits for.
 *
 * @module
 */
import { Context, Deferred, Effect, Exit, Latch } from "effect"
import { mostWaitingLength } from "../limits.ts"
import type { Seat } from "../process/Connection.ts"
import type { Letter } from "../service/messages.ts"
import { summaryOf } from "./Handover.ts"

interface Task {
  readonly from: number
  readonly letter: Letter
  readonly answer: Effect.Effect<string, unknown>
  readonly cancelled: Deferred.Deferred<never, string>
}

/** Whether this fiber is part of an answer to this group that is still under way. */
const IsAnswering = Context.Reference<(group: string) => boolean>("@synod/synod/ProcessGroup/IsAnswering", {
  defaultValue: () => () => false,
})

/** Dies within an answer to the same group. The new question would wait behind that answer. */
export const unlessAnswering = <A, E>(group: string, ask: () => Effect.Effect<A, E>): Effect.Effect<A, E> =>
  IsAnswering.use((isAnswering) =>
    isAnswering(group)
      ? Effect.die(new Error(`"answer" asked its own group "${group}", and would wait for itself: ask another group`))
      : ask()
  )

/** Marks an effect as an answer to a group. Fibers that outlive it may ask again. */
export const answering = <A, R>(group: string, answer: Effect.Effect<A, never, R>): Effect.Effect<A, never, R> => {
  let isOver = false
  return answer.pipe(
    Effect.provideService(IsAnswering, (asked) => !isOver && asked === group),
    Effect.ensuring(Effect.sync(() => isOver = true)),
  )
}

const keyOf = (from: number, number: number): string => `${from} ${number}`

export class Desk {
  private readonly tasks = new Map<string, Task>()
  private length = 0
  private readonly hasWork = Latch.makeUnsafe()
  private readonly capacity: number
  private readonly post: Seat["post"]

  constructor(capacity: number, post: Seat["post"]) {
    this.capacity = capacity
    this.post = post
  }

  /** Returns false if there is no room. */
  add(from: number, letter: Letter, answer: Task["answer"]): boolean {
    if (this.tasks.size > this.capacity || this.length + letter.text.length > mostWaitingLength) return false
    this.tasks.set(keyOf(from, letter.number), { from, letter, answer, cancelled: Deferred.makeUnsafe() })
    this.length += letter.text.length
    this.hasWork.openUnsafe()
    return true
  }

  /** A cancelled job still gets a reply, which tells the coordinator that this member is free. */
  cancel(from: number, number: number): void {
    const task = this.tasks.get(keyOf(from, number))
    if (task === undefined) return
    if (task.letter.kind !== "job") this.remove(task)
    Deferred.doneUnsafe(task.cancelled, Exit.fail("it was cancelled"))
  }

  /** Cancels all that these members have asked. They have left. */
  forget(members: ReadonlyArray<number>): void {
    const orphans = Array.from(this.tasks.values()).filter(({ from }) => members.includes(from))
    for (const task of orphans) this.remove(task)
    for (const { cancelled } of orphans) Deferred.doneUnsafe(cancelled, Exit.fail("its asker has left"))
  }

  /** A failure is a reply too, so that no asker waits in vain. */
  readonly run: Effect.Effect<never> = Effect.gen({ self: this }, function* () {
    yield* this.hasWork.await
    this.hasWork.closeUnsafe()
    for (const task of this.tasks.values()) {
      const { answer, cancelled, from, letter: { number } } = task
      const exit = yield* Effect.exit(Effect.raceFirst(Deferred.await(cancelled), answer))
      if (!this.remove(task)) continue
      yield* Exit.isSuccess(exit)
        ? this.post(from, { kind: "answer", number, text: exit.value })
        : this.post(from, { kind: "failure", number, text: summaryOf(exit.cause) })
    }
  }).pipe(Effect.forever, Effect.ensuring(Effect.sync(() => this.tasks.clear())))

  private remove({ from, letter }: Task): boolean {
    const wasThere = this.tasks.delete(keyOf(from, letter.number))
    if (wasThere) this.length -= letter.text.length
    return wasThere
  }
}
