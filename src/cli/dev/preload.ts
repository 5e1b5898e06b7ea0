/**
 * Runs before the program in each process of `synod dev`. It loads Synod, which takes most of a start, and then holds the
 * program back until standard input ends. So the process is ready before an edit, and still reads the edited files.
 *
 * @module
 */
import process from "node:process"
import { text } from "node:stream/consumers"
import { setTimeout } from "node:timers/promises"
import { isMainThread } from "node:worker_threads"
import * as Imports from "./imports.ts"

// The program's own threads and processes must not wait here.
if (isMainThread) {
  process.execArgv = process.execArgv.filter((flag) => !flag.endsWith(import.meta.url))
  const list = process.env[Imports.listVariable]
  delete process.env[Imports.listVariable]
  if (list !== undefined) Imports.record(list)
  const parent = process.ppid
  setInterval(() => process.ppid === parent || process.exit(1), 500).unref()
  const input = text(process.stdin)
  // The process before this one is starting, and needs the processor more.
  await Promise.race([input, setTimeout(1000, undefined, { ref: false })])
  for (const path of ["../../mod", "../mod", "./node", "../../services/http/router"]) {
    await import(`${path}${import.meta.url.slice(-3)}`)
  }
  const words = await input
  if (words === "") process.exit()
  process.argv.push(...words.split("\0"))
}
