/**
 * The backup of several partitions: a directory with an ordinary backup of each, and a list of their checksums. Only listed
 * files count, so the rename of the list replaces all of them at once.
 *
 * @module
 */
import { existsSync, readdirSync, readFileSync, renameSync, rmSync, statSync } from "node:fs"
import { dirname, join, resolve } from "node:path"
import { Effect, Schema } from "effect"
import * as Durable from "../../internal/durable.ts"
import { problemOf } from "../../internal/files.ts"

const listName = "backups.json"

const Member = Schema.Struct({
  partition: Schema.Natural,
  clusterId: Schema.String,
  sha256: Schema.String.check(Schema.isPattern(/^[0-9a-f]{64}$/)),
})
export type Member = typeof Member.Type

/** In the order of their buckets. */
const List = Schema.fromJsonString(
  Schema.Struct({ version: Schema.Literal(1), members: Schema.Array(Member).check(Schema.isMinLength(2)) }),
)

export const isSet = (directory: string): boolean => existsSync(join(directory, listName))

/** Whether a path names a directory that is new, or holds no more than the drafts of interrupted backups. Throws the system's error. */
export const isVacant = (path: string): boolean =>
  existsSync(path)
    ? statSync(path).isDirectory() && readdirSync(path).every((name) => /^synod-\w+\.partial$/.test(name))
    : path.endsWith("/")

export const nameOf = ({ partition, sha256 }: Member): string => `partition-${partition}-${sha256.slice(0, 12)}`

/** Fails with the problem. */
export const membersOf = (directory: string): Effect.Effect<ReadonlyArray<Member>, string> =>
  Effect.try({
    try: () => Schema.decodeSync(List)(readFileSync(join(directory, listName), "utf8")).members,
    catch: (error) => `${listName}: ${Schema.isSchemaError(error) ? "it is damaged, or too new" : problemOf(error)}`,
  })

/** Turns a directory of files, named by their partitions' numbers, into the set at `target`. The draft lies in that if it exists. Throws the system's error. */
export const commit = (draft: string, members: ReadonlyArray<Member>, target: string, old: ReadonlyArray<Member>) => {
  const home = resolve(dirname(draft)) === resolve(target) ? target : draft
  for (const member of members) renameSync(join(draft, `${member.partition}`), join(home, nameOf(member)))
  Durable.sync(home)
  Durable.write(join(draft, listName), `${Schema.encodeSync(List)({ version: 1, members })}\n`)
  const last = home === draft ? "" : listName
  renameSync(join(draft, last), join(target, last))
  Durable.sync(join(target, last, ".."))
  const outdated = new Set(old.map(nameOf)).difference(new Set(members.map(nameOf)))
  for (const name of outdated) rmSync(join(target, name), { force: true })
}
