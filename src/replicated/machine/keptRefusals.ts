/**
 * A handler that finds no room has run, perhaps for long enough to cost its node the lead. So its session keeps the refusal, and the
 * next leader does not run it again. It is kept as a defect that begins with its code, because older versions must be able to read it.
 *
 * @module
 */
import type { Exit } from "../wire/calls.ts"
import type { Answer } from "./Batch.ts"

const code = "NoRoom"
const prefix = `[${code}] `

/** What a session keeps of a refusal; `undefined` if the call may be tried again. */
export const exitOfRefusal = (answer: Answer): Exit | undefined =>
  answer._tag === "Unavailable" && answer.code === code ? { _tag: "Died", defect: prefix + answer.why } : undefined

export const isRefusal = (exit: Exit): boolean => exit._tag === "Died" && exit.defect.startsWith(prefix)

/** The answer for an exit that a session keeps. */
export const answerOf = (exit: Exit): Answer =>
  exit._tag === "Died" && isRefusal(exit)
    ? { _tag: "Unavailable", why: exit.defect.slice(prefix.length), code, isFinal: true, isKept: true }
    : { _tag: "Answered", exit, ageMs: 0 }

/** Keeps the message of a real defect from passing for a refusal. */
export const escapeDefect = (message: string): string => message.startsWith(prefix) ? ` ${message}` : message
