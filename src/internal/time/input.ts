/**
 * Keeps long work from starving the sockets. Unless it is idle, Deno 2.9.6 reads them only in every 61st turn of its event loop. A
 * pause does not make it idle if other long work fills that pause, and 61 slices take half a second.
 *
 * So if no input has come for a while, all long work waits for that many empty turns. They take half a millisecond.
 *
 * @module
 */
import { builtin } from "../builtin.ts"

const turnsPerRead = 62

/** For so long after a read, work goes on at once. */
const freshMs = 15

/** Other code may keep the turns from being empty. */
const maxWaitMs = 30

const waiting: Array<() => void> = []
let waitsSinceMs = -Infinity
let readMs = -Infinity

/** Call it when a socket has brought something. */
export const noteInput = (): void => void (readMs = performance.now())

const passTurns = (left: number): void => {
  const { setImmediate } = builtin("node:timers")
  const nowMs = performance.now()
  if (left > 0 && readMs < waitsSinceMs && nowMs < waitsSinceMs + maxWaitMs) {
    return void setImmediate(passTurns, left - 1)
  }
  readMs = nowMs
  // If the first task is long, the others need another read.
  waiting.splice(0).forEach((task, at) => setImmediate(at === 0 ? task : () => afterInput(task)))
}

const sinceReadMs = (): number => "Deno" in globalThis ? performance.now() - readMs : 0

/** Whether short work should wait too. Callers in this process need no socket, and can fill every turn with it. */
export const isInputOverdue = (): boolean => waiting.length > 0 ? readMs < waitsSinceMs : sinceReadMs() >= 2 * freshMs

/** Runs a task now if the sockets were read lately, and otherwise once they are. */
export const afterInput = (task: () => void): void => {
  if (waiting.length > 0) return void waiting.push(task)
  if (sinceReadMs() < freshMs) return task()
  waiting.push(task)
  waitsSinceMs = performance.now()
  passTurns(turnsPerRead)
}
