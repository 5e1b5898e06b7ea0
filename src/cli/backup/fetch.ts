/**
 * Gets a backup of the running cluster, for a command that looks into it.
 *
 * @module
 */
import { Data, Effect, Result, Schedule } from "effect"
import { read } from "../../serve/backup/Reader.ts"
import { type Access, download, sourcesOf } from "../backup.ts"
import { readAuthority } from "../cluster.ts"

/** No node gave a backup. */
class NotFetched
  extends Data.TaggedError("NotFetched")<{ readonly problems: ReadonlySet<string>; readonly mayPass: boolean }> {
  override get message(): string {
    return `it needs a backup, and got none: ${[...this.problems].join("; ") || "no node answers"}`
  }
}

/** Asks one node after the other. During an election none can give one, so it asks again while the timeout lasts. */
export const fetchBackup = Effect.fnUntraced(function* (access: Access) {
  const options = { ...access, authority: yield* readAuthority(access.authority) }
  const problems = new Set<string>()
  let mayPass = false
  for (const { url } of yield* sourcesOf(access)) {
    const backup = yield* Effect.result(read(download(url, options)))
    if (Result.isSuccess(backup)) return backup.success
    problems.add(backup.failure.problem)
    mayPass ||= backup.failure._tag === "NoBackup" && backup.failure.status === 503
  }
  return yield* new NotFetched({ problems, mayPass })
}, (attempt, { timeout }) =>
  Effect.retry(attempt, {
    while: (error) => error instanceof NotFetched && error.mayPass,
    schedule: Schedule.spaced("250 millis").pipe(Schedule.upTo({ duration: timeout })),
  }))
