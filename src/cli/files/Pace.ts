/**
 * Sizes the batches of an import by what their rows cost. The leader serves nobody else while it works on one, and stops it
 * at the time limit.
 *
 * @module
 */
import { Array as Arr, Duration, Effect } from "effect"
import { hasCode } from "../../replicated/client/errors.ts"
import { RowsRefused } from "../../replicated/wire/rows.ts"

/** Below the least, a slow network would cost more than it saves. */
const [minRows, maxRows] = [16, 250]

/** A batch should take no longer than this, with its way through the network. */
const targetMs = 1000

const isOverrun = (error: unknown): boolean =>
  error instanceof RowsRefused ? error.code === "Overrun" : hasCode(error, "NoTime")

/** The size of the next batch. */
export class Pace {
  rows: number = minRows

  /** Sends a batch. One that was stopped has changed nothing, so it goes again in smaller parts, in order. */
  send<Row, A, E, R>(
    batch: ReadonlyArray<Row>,
    send: (part: ReadonlyArray<Row>) => Effect.Effect<A, E, R>,
  ): Effect.Effect<ReadonlyArray<A>, E, R> {
    const measured = Effect.map(Effect.timed(send(batch)), ([time, answer]) => {
      const fitting = Math.floor(batch.length * targetMs / Math.max(1, Duration.toMillis(time)))
      this.rows = Math.max(minRows, Math.min(fitting, 4 * this.rows, maxRows))
      return [answer]
    })
    return Effect.catchIf(measured, (error) => batch.length > 1 && isOverrun(error), () => {
      const parts = Arr.chunksOf(batch, Math.ceil(batch.length / minRows))
      return Effect.map(Effect.forEach(parts, (part) => this.send(part, send)), Arr.flatten)
    })
  }
}
