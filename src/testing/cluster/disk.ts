/**
 * A simulated machine's disk as the disk of a server.
 *
 * @module
 */
import { Effect, Layer, Random, Schema, Semaphore } from "effect"
import { Membership } from "../../model/Membership.ts"
import type { ServerDiskService } from "../../serve/disk/contract.ts"
import type { Settings } from "../../serve/settings/settings.ts"
import { type Contents, Storage, StorageError, type StorageService } from "../../storage/mod.ts"
import { SqliteDisk } from "../../storage/sqlite/SqliteDisk.ts"

/** What a disk records about itself. It is a cell, so it is synced, damaged and copied with the rest. */
const Label = Schema.Struct({ isReplaced: Schema.Boolean, membership: Schema.optionalKey(Membership) })
type Label = typeof Label.Type
const labelCell = "label"
const [decode, encode] = [Schema.decodeUnknownSync(Label), Schema.encodeSync(Label)]

/** The record of the cluster on a disk with these contents; `undefined` if it has none yet. */
export const membershipOn = ({ cells }: Contents): Membership | undefined =>
  cells.has(labelCell) ? decode(cells.get(labelCell)).membership : undefined

const newId = Effect.map(Random.nextInt, (drawn) => Math.abs(drawn).toString(36))

/** The disk of one process. As with a real one, one sync runs at a time, and every operation fails after the first failure. */
export class ProcessDisk {
  #failure: StorageError | undefined
  readonly #storage: StorageService

  constructor({ load, rows, sync, write }: StorageService) {
    const guarded = <A>(operation: Effect.Effect<A, StorageError>) =>
      Effect.suspend(() =>
        this.#failure === undefined
          ? Effect.tapError(operation, (error) => Effect.sync(() => this.#failure = error))
          : Effect.fail(this.#failure)
      )
    this.#storage = { load: guarded(load), sync: Semaphore.makeUnsafe(1).withPermit(guarded(sync)), write, rows }
  }

  /** Whether the hardware has reported a failure to this process. */
  get hasFailed(): boolean {
    return this.#failure !== undefined
  }

  /** Reads the disk. Returns whether it is empty, and the disk for a server. */
  get mounted(): Effect.Effect<{ readonly isEmpty: boolean; readonly disk: ServerDiskService }, StorageError> {
    return Effect.map(this.#cell(labelCell), (cell) => {
      const label = cell === undefined ? undefined : decode(cell)
      const exists = () => Effect.succeed(label !== undefined)
      const open = ({ disk }: Settings) => Layer.unwrap(this.#open(label, disk))
      return {
        isEmpty: label === undefined,
        disk: {
          format: 0,
          exists,
          newId,
          open,
          results: () => Effect.undefined,
          freeBytes: () => Effect.succeed(Infinity),
        },
      }
    })
  }

  #cell(name: string): Effect.Effect<unknown, StorageError> {
    return Effect.map(this.#storage.load, ({ cells }) => cells.get(name))
  }

  readonly #open = Effect.fnUntraced({ self: this }, function* (found: Label | undefined, kind: Settings["disk"]) {
    if ((found === undefined) === (kind === "existing")) {
      const problem = `the disk is ${found === undefined ? "" : "not "}empty, and the node was started as "${kind}"`
      return yield* new StorageError({ operation: "load", problem })
    }
    const { load, rows, sync, write } = this.#storage
    let label = found ?? { isReplaced: kind === "replaced" }
    const keep = (change: Partial<Label>) =>
      Effect.suspend(() => {
        label = { ...label, ...change }
        write([{ _tag: "SetCell", cell: labelCell, value: encode(label) }])
        return sync
      })
    if (found === undefined) yield* keep({})
    const unlabelled = Effect.map(load, ({ cells, logs }) => ({
      cells: new Map([...cells].filter(([name]) => name !== labelCell)),
      logs,
    }))
    return Layer.merge(
      Layer.succeed(Storage, { load: unlabelled, sync, write, rows, deletesCells: true }),
      Layer.succeed(SqliteDisk, {
        isReplaced: Effect.sync(() => label.isReplaced),
        markWhole: keep({ isReplaced: false }),
        membership: Effect.sync(() => label.membership),
        keepMembership: (membership) => keep({ membership }),
        cell: (name) => this.#cell(name),
        sizeBytes: Effect.succeed(0),
      }),
    )
  })
}
