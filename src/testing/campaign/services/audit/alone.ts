/**
 * Tests services on one state machine, without a cluster. That is quick enough for long chains of calls, and it can skip
 * the time until a deadline.
 *
 * @module
 */
import type { Batch } from "../../../../replicated/machine/Batch.ts"
import { timeOf } from "../../../../replicated/machine/Moment.ts"
import type { RandomCaller } from "../RandomCaller.ts"
import { type Replay, withoutSession } from "./Replay.ts"

/** How many calls to make on each day. */
const calls = 500

/** How many deadlines to reach after the last call, and how far ahead one may be. */
const [maxDeadlines, horizonMs] = [100, 366 * 86_400_000]

/** When a service is next due; `undefined` if none is soon enough. */
const dueMs = (replay: Replay): number | undefined => {
  const nextMs = Math.min(replay.serviceDue, timeOf(replay.dateDue, replay))
  return nextMs < replay.nowMs + horizonMs ? Math.max(replay.nowMs, Math.ceil(nextMs)) : undefined
}

/** Goes from deadline to deadline. New batches follow the rules of `last`. */
export const reachDeadlines = (replay: Replay, last: Batch): void => {
  for (let count = 0; count < maxDeadlines && replay.failure === undefined; count++) {
    const nowMs = dueMs(replay)
    if (nowMs === undefined) return
    replay.tick({ ...last, nowMs })
  }
}

/** Makes random calls until one fails, and returns how many. Now and then it waits for the next deadline. */
export const callAtRandom = (replay: Replay, last: Batch, caller: RandomCaller): number => {
  const { random } = caller
  let request = 0
  while (request < calls && replay.failure === undefined) {
    const soonMs = replay.nowMs + Math.floor(random.nextDoubleUnsafe() ** 4 * 1000)
    const nowMs = random.nextDoubleUnsafe() < 0.03 ? dueMs(replay) ?? soonMs : soonMs
    const batch = { ...last, nowMs, seed: random.nextIntUnsafe() }
    const input = caller.next()
    const exit = replay.perform(batch, withoutSession(input.call, input.provided, request++))
    if (exit === undefined) throw new Error("a call has met a lock, although there are no transactions")
    caller.learn(input, exit)
  }
  return request
}
