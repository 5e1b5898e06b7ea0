import { Effect, Exit, Fiber } from "effect"
import type { Address } from "../model/Address.ts"
import type * as Message from "../role/Message.ts"

export type Item =
  | { readonly _tag: "Message"; readonly message: Message.Any; readonly from: Address; readonly instance: string }
  | { readonly _tag: "Timer"; readonly name: string; readonly id: number; readonly instance: string }
  /** Asks the role to delete its retired instances. */
  | { readonly _tag: "Sweep" }

/** Wakes nobody: the reader is busy, or there is none. */
const nobody = (): void => {}

/** Runs the synchronous part of a turn, and returns the rest. */
const begin = <E>(turn: () => Effect.Effect<void, E>): Effect.Effect<void, E> => {
  try {
    return turn()
  } catch (defect) {
    return Effect.die(defect)
  }
}

/**
 * A mailbox of bounded capacity. A message that arrives when it is full is dropped, just as a network may drop it.
 * Timers always fit, because each timer has at most one ring that counts.
 */
export class Mailbox {
  private items: Array<Item> = []
  private wake = nobody
  private readonly capacity: number

  constructor(capacity: number) {
    this.capacity = capacity
  }

  /** Adds a message. Returns false if there was no room. */
  offer(message: Message.Any, from: Address, instance: string): boolean {
    if (this.items.length >= this.capacity) return false
    this.add({ _tag: "Message", message, from, instance })
    return true
  }

  ring(name: string, id: number, instance: string): void {
    this.add({ _tag: "Timer", name, id, instance })
  }

  sweep(): void {
    this.add({ _tag: "Sweep" })
  }

  /** Discards all waiting items. */
  clear(): void {
    this.items = []
  }

  /**
   * Passes all waiting items to `turn`, in order of arrival, each time there are any and the last turn is over. Ends
   * when a turn fails. Interrupting the fiber also interrupts the turn.
   *
   * A turn that has to wait gets a new fiber. A single fiber that took items from a queue would suspend once per batch. That costs
   * more than a step, and on Deno 2.9.6 each suspension leaks 450 bytes until the fiber ends (`deno task bench core`).
   */
  drain<E>(turn: (batch: ReadonlyArray<Item>) => Effect.Effect<void, E>): Effect.Effect<never, E> {
    return Effect.withFiber((reader) =>
      Effect.callback((resume) => {
        const runFork = Effect.runForkWith(reader.context)
        let isReading = true
        let working: Fiber.Fiber<void, E> | undefined
        const schedule = () => {
          this.wake = nobody
          reader.currentDispatcher.scheduleTask(work, 0)
        }
        const rest = () => {
          if (!isReading) return
          this.wake = schedule
          if (this.items.length > 0) schedule()
        }
        const work = () => {
          if (!isReading || this.items.length === 0) return rest()
          const batch = this.items
          this.items = []
          const left = begin(() => turn(batch))
          if (left === Effect.void) return rest()
          working = runFork(left)
          working.addObserver((exit) => Exit.isSuccess(exit) ? rest() : resume(Exit.failCause(exit.cause)))
        }
        rest()
        return Effect.suspend(() => {
          isReading = false
          this.wake = nobody
          return working === undefined ? Effect.void : Fiber.interrupt(working)
        })
      })
    )
  }

  private add(item: Item): void {
    this.items.push(item)
    this.wake()
  }
}
