/**
 * Decides which actors live together: by their whole keys, by some fields of those, or by a function.
 *
 * @module
 */
import { Result } from "effect"
import { type Fields, pickedBy } from "../internal/functionText.ts"
import type { ActorKey, ActorKeys } from "../model/ActorKey.ts"
import { bucketOf } from "../model/Partition.ts"
import { partAt } from "../model/storable/Storable.ts"
import { checkFields } from "../model/table/Selector.ts"

type Compute = (key: ActorKey) => unknown

/** The option `partitionKey`, without its types. */
export type Given = Fields | Compute | undefined

const picking = (fields: Fields): Compute =>
  typeof fields === "string" ? (key) => partAt(key, [fields]) : (key) => fields.map((name) => partAt(key, [name]))

/** The partition keys of one type of actor. */
export class PartitionKey {
  /** The author's function, if there is one. */
  readonly code: Compute | undefined
  /** The fields, if they are declared. */
  readonly fields: Fields | undefined
  private readonly own: Compute | undefined
  /** What places actors. For a function, a node replaces it with a frozen copy. */
  private pinned: Compute | undefined
  private readonly actor: string
  private readonly keys: ActorKeys

  /** Throws if it names a field that the key lacks. */
  constructor(actor: string, keys: ActorKeys, given: Given) {
    this.actor = actor
    this.keys = keys
    if (given === undefined) return
    if (typeof given === "function") {
      this.code = this.own = this.pinned = given
      return
    }
    checkFields(given, keys.fields.flatMap(({ name }) => name ?? []), `the partitionKey of "${actor}"`)
    this.fields = structuredClone(given)
    this.own = this.pinned = picking(this.fields)
  }

  /** Whether it runs code that may never end. */
  get mayBeSlow(): boolean {
    return this.code !== undefined && pickedBy(String(this.code)) === undefined
  }

  /** The partition key of an actor, as JSON. Throws if the function does. */
  textOf(key: ActorKey): string {
    return this.textBy(this.own, key)
  }

  bucketOf(key: ActorKey): number {
    return bucketOf(this.placeBy(this.pinned, key))
  }

  /** Why the function no longer leads to the bucket of this key; `undefined` if it does. */
  driftOf(key: ActorKey): string | undefined {
    return this.placeBy(this.pinned, key) === this.placeBy(this.own, key)
      ? undefined
      : `the partitionKey of "${this.actor}" uses a table or variable ` +
        "that has changed since the node started. With several partitions, it may use only constants"
  }

  pin(copy: Compute): void {
    this.pinned = copy
  }

  /** Whether the function would give this key another result with its fields in another order. Earlier releases kept the caller's. */
  mindsOrderOf(key: ActorKey): boolean {
    const { code } = this
    if (code === undefined || key === null || typeof key !== "object") return false
    const fields = Object.entries(key)
    const rotated = fields.map((_, at) => Object.fromEntries([...fields.slice(at), ...fields.slice(0, at)]))
    const texts = rotated.map((one) => Result.getOrUndefined(Result.try(() => JSON.stringify(code(one)))))
    return new Set(texts).size > 1
  }

  private textBy(compute: Compute | undefined, key: ActorKey): string {
    if (compute === undefined) return this.keys.textOf(key)
    // A function could see the order of the caller's fields, and any that the Schema lacks.
    return JSON.stringify(compute(this.code === undefined ? key : this.keys.inOrder(key)))
  }

  /** An actor whose function throws can call no other one directly, so it may live anywhere. */
  private placeBy(compute: Compute | undefined, key: ActorKey): string {
    return Result.getOrUndefined(Result.try(() => this.textBy(compute, key))) ?? "null"
  }
}
