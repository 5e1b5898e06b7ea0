/**
 * A handler that finds no room or no time has run, perhaps for long enough to cost its node the lead. So its session keeps the refusal, and the
 * next leader does not run it again. It is kept as a defect that begins with its code, because older versions must be able to read it.
 *
 * @module
 */
import type { Exit } from "../../wire/calls.ts"
import type { RefusalCode } from "../../wire/messages.ts"
import type { Answer } from "../Batch.ts"

const codes: ReadonlyArray<RefusalCode> = ["NoRoom", "NoTime"]

const prefixOf = (code: string): string => `[${code}] `

const codeIn = (defect: string): RefusalCode | undefined => codes.find((code) => defect.startsWith(prefixOf(code)))

/** What a session keeps of a refusal; `undefined` if the call may be tried again. */
export const exitOfRefusal = (answer: Answer): Exit | undefined => {
  if (answer._tag !== "Unavailable") return undefined
  const code = codes.find((code) => code === answer.code)
  return code && { _tag: "Died", defect: prefixOf(code) + answer.why }
}

/** The answer for an exit that a session keeps. */
export const answerOf = (exit: Exit): Answer => {
  const code = exit._tag === "Died" ? codeIn(exit.defect) : undefined
  return exit._tag === "Died" && code !== undefined
    ? { _tag: "Unavailable", why: exit.defect.slice(prefixOf(code).length), code, isFinal: true, isKept: true }
    : { _tag: "Answered", exit, ageMs: 0 }
}

export const isRefusal = (exit: Exit): boolean => exit._tag === "Died" && codeIn(exit.defect) !== undefined

/** Keeps the message of a real defect from passing for a refusal. */
export const escapeDefect = (message: string): string => codeIn(message) === undefined ? message : ` ${message}`
