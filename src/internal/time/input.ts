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
let hasInput = false
let readMs = -Infinity

/** Call it when a socket has brought something. */
export const noteInput = (): void => void (hasInput = true)

const passTurns = (left: number, untilMs: number): void => {
  const { setImmediate } = builtin("node:timers")
  if (left > 0 && !hasInput && performance.now() < untilMs) return void setImmediate(passTurns, left - 1, untilMs)
  hasInput = false
  readMs = performance.now()
  for (const task of waiting.splice(0)) setImmediate(task)
}

const sinceReadMs = (): number => {
  const nowMs = performance.now()
  if (hasInput) readMs = nowMs
  hasInput = false
  return "Deno" in globalThis ? nowMs - readMs : 0
}

/** Whether short work should wait too. Callers in this process need no socket, and can fill every turn with it. */
export const isInputOverdue = (): boolean => waiting.length > 0 ? !hasInput : sinceReadMs() >= 2 * freshMs

/** Runs a task now if the sockets were read lately, and otherwise once they are. */
export const afterInput = (task: () => void): void => {
  if (waiting.length > 0) return void waiting.push(task)
  if (sinceReadMs() < freshMs) return task()
  waiting.push(task)
  passTurns(turnsPerRead, performance.now() + maxWaitMs)
}
