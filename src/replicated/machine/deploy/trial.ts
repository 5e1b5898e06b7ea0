/**
 * Tries this version's code on the changes of a transaction that an earlier leader has run. That is outside any handler, so it needs
 * a time limit of its own.
 *
 * @module
 */
import { Option, Result } from "effect"
import { compare } from "../../../model/table/Key.ts"
import type { ServiceInstance } from "../ServiceInstance.ts"
import type { LockSet } from "../transactions/locks.ts"
import type { UncommittedWrites } from "../transactions/UncommittedWrites.ts"
import { tablesIn } from "./uncommittedRows.ts"
import { storedStateOf } from "./Upkeep.ts"

/** Names each key in an index that a row is locked with. */
const lockedKeysOf = ({ locks }: LockSet, service: string): ReadonlySet<string> =>
  new Set(
    locks.flatMap((lock) =>
      lock._tag === "Write" && lock.service === service
        ? lock.indexed.map(([index, indexKey]) => JSON.stringify([lock.table, lock.key, index, indexKey]))
        : []
    ),
  )

/** A changed helper may give other keys to these rows alone, so that no stored row shows it. */
const keepsKeys = (instance: ServiceInstance, writes: UncommittedWrites, held: LockSet | undefined): boolean => {
  const locked = held && lockedKeysOf(held, writes.service)
  return tablesIn(writes, instance).every(([{ definition, name: table }, rows]) =>
    rows.every(({ key, row }) => {
      if (row === undefined) return true
      if (compare(definition.keyOf(row), key) !== 0) return false
      return locked === undefined || definition.indexes.every(({ keyOf, name }) => {
        const indexKey = keyOf(row)
        return indexKey === undefined || locked.has(JSON.stringify([table, key, name, indexKey]))
      })
    })
  )
}

const passes = (service: ServiceInstance, writes: UncommittedWrites, held: LockSet | undefined): boolean => {
  const { limits, obstacles } = storedStateOf(service).reader
  const { met } = obstacles
  const run = (): boolean => {
    writes.asItIs(service)
    return keepsKeys(service, writes, held)
  }
  const attempt = () => writes.fits(service.service) && Result.getOrElse(Result.try(run), () => false)
  const hasPassed = limits === undefined ? attempt() : Option.contains(limits.runOnWrites(writes.length, attempt), true)
  // A state that it cannot read is no obstacle to the call under way.
  obstacles.met = met
  return hasPassed
}

/**
 * Whether this version's code fails or overruns on these changes, or gives their rows other keys. While a service cannot be served,
 * none of it runs. Pass the locks that are `held` if the transaction can still be aborted: they must cover the rows' keys in indexes.
 */
export const isRefusedBy = (service: ServiceInstance, writes: UncommittedWrites, held?: LockSet): boolean => {
  if (writes.standing === "untried" && service.state.obstacle === undefined) {
    writes.standing = passes(service, writes, held) ? "sound" : "refused"
  }
  return writes.standing === "refused"
}
