/**
 * Arguments and environment variables that are not in UTF-8. The arguments are refused: Deno 2.9.6 replaces each byte
 * that it cannot read by U+FFFD, so two different keys could become the same. The variables are preserved for the
 * command of `synod lock`.
 *
 * @module
 */
import { isUtf8 } from "node:buffer"
import process from "node:process"
import { findInProc, readProc, textsIn } from "../internal/proc.ts"

/** The parent of a process: the second field after its name, which is in brackets and may contain anything. */
const parentOf = (pid: number): number => Number(findInProc(`${pid}/stat`, /^.*\) \S+ (\d+)/s)?.[1])

/** The position, from 1, of the first argument that was not given in UTF-8; 0 if there is none. */
const garbledAt = (args: ReadonlyArray<string>, pid: number): number => {
  const commandLine = readProc(`${pid}/cmdline`)
  // Other systems do not show the bytes. Nobody types U+FFFD, so refuse it rather than mix up two keys.
  if (commandLine === undefined) return pid === process.pid ? args.findIndex((arg) => arg.includes("\uFFFD")) + 1 : 0
  const words = [...textsIn(commandLine)].slice(-args.length)
  const decoder = new TextDecoder("utf-8", { ignoreBOM: true })
  const isPassedOn = words.length === args.length && words.every((word, at) => decoder.decode(word) === args[at])
  if (!isPassedOn) return 0
  // Programs such as `deno task` and `npx` pass arguments on with U+FFFD in them already.
  return words.findIndex((word) => !isUtf8(word)) + 1 || garbledAt(args, parentOf(pid))
}

/** The problem with the arguments of this process, if there is one. */
export const problemWithArguments = (args: ReadonlyArray<string>): string | undefined => {
  const position = args.some((arg) => arg.includes("\uFFFD")) ? garbledAt(args, process.pid) : 0
  return position === 0
    ? undefined
    : `argument ${position} is not in UTF-8 but in another encoding, perhaps Windows-1252: ` +
      "set the terminal, or the file that it comes from, to UTF-8"
}

/** The variable that carries the shell code of `garbledExports`. */
export const garbledVariable = "SYNOD_GARBLED"

const octal = (byte: number): string => `\\${byte.toString(8).padStart(3, "0")}`

/**
 * Shell code that sets the variables of this process which are not in UTF-8. Deno 2.9.6 hides them from its programs
 * and their children, and Node 24 replaces what it cannot read. Only Linux shows them.
 */
export const garbledExports = (): string => {
  const entries = [...textsIn(readProc("self/environ"))].filter((entry) => !isUtf8(entry))
  return entries.map((entry) => `export "$(printf '${Array.from(entry, octal).join("")}')"\n`).join("")
}
