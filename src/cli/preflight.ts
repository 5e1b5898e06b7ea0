/**
 * Says what a deploy of this program would meet in the data of a cluster. It reads a backup, and changes nothing.
 *
 * @module
 */
import { Data, Effect } from "effect"
import { counted } from "../internal/counted.ts"
import { problemOf } from "../internal/files.ts"
import { rest } from "../internal/time/rest.ts"
import { type Preflight, preflight } from "../replicated/machine/deploy/preflight.ts"
import { inSlices } from "../replicated/replica/core.ts"
import { compileAll } from "../replicated/replica/options.ts"
import { read } from "../serve/backup/Reader.ts"
import * as Services from "../serve/services.ts"
import { fetchBackup } from "./backup/fetch.ts"
import { temporaryStores } from "./backup/open.ts"
import type { ClusterAccess } from "./cluster.ts"
import { Extensions } from "./Extensions.ts"
import { print } from "./output.ts"
import { bytesOf } from "./pipes.ts"

/** There was no data to look at, or the program is invalid. */
class NotChecked extends Data.TaggedError("NotChecked")<{ readonly problem: string }> {
  override get message(): string {
    return `nothing was checked: ${this.problem}`
  }
}

const linesOf = ({ findings, services }: Preflight, source: string): ReadonlyArray<string> => {
  const checked = services.map(({ name, rows }) => rows === 0 ? name : `${name} (${counted(rows, "row")})`)
  return [
    `Checked ${source}: ${checked.join(", ") || "no data of this program's services"}`,
    ...findings.map(({ fails, service, text }) =>
      `${fails ? "FAILS" : "note "}  ${service === null ? "" : `${service}: `}${text}`
    ),
    findings.some(({ fails }) => fails)
      ? "This deploy has not passed the check."
      : "This program can read all of that data.",
  ]
}

/** Prints the findings, and returns the exit code. */
const check = Effect.fnUntraced(function* ({ decided, header }: Effect.Success<ReturnType<typeof read>>) {
  const { cluster: { name: cluster }, node, time } = header
  const services = Services.including((yield* Extensions).services)
  const program = yield* Effect.mapError(
    Effect.fromResult(compileAll({ id: node, services })),
    ({ problem }) => new NotChecked({ problem }),
  )
  const { slots, snapshot: { end, parts } } = decided
  const snapshot = end === 0 ? undefined : { parts, stores: yield* Effect.orDie(temporaryStores()) }
  // A signal is heard only between slices.
  const found = yield* Effect.orDie(inSlices(preflight(program, snapshot, slots.flat()), rest))
  yield* print(
    { cluster, time, ...found },
    ({ part }) => linesOf(found, `cluster ${cluster} as of ${time}`).map(part).join("\n"),
  )
  return found.findings.some(({ fails }) => fails) ? 1 : 0
}, Effect.scoped)

/** Checks against a file of `synod backup`. */
export const ofFile = Effect.fnUntraced(function* (file: string) {
  const backup = yield* Effect.mapError(read(bytesOf(file)), (error) => {
    const fault = error._tag === "InvalidBackup" ? error.problem : problemOf(error)
    return new NotChecked({ problem: `"${file}": ${fault}; give a file as synod backup wrote it` })
  })
  return yield* check(backup)
})

/** Checks against the running cluster. */
export const ofCluster = Effect.fnUntraced(function* (access: ClusterAccess) {
  return yield* check(
    yield* Effect.catchTag(fetchBackup(access), "NotFetched", ({ message }) => new NotChecked({ problem: message })),
  )
})
