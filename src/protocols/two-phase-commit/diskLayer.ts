/**
 * The coordinator's disk, kept in a replicated log.
 *
 * A sync is one command. It names the version of the disk that it builds on, and has no effect on any other version. So
 * a deposed coordinator cannot overwrite a decision that it has not seen, and a duplicate in the log does no harm.
 *
 * @module
 */
import { Effect, Equal, Option, Schema, Stream } from "effect"
import { advance, Slot } from "../../model/Slot.ts"
import { StorageError, type StorageService, type Write } from "../../storage/Storage.ts"
import { type DecidedSlot, maxPartLength, type NodeFailed, type ReplicatedLogService } from "../ReplicatedLog.ts"
import { Signal } from "../Signal.ts"

/** Cells at a version: in a command those that change, in a snapshot all. A cell that is set to `null` is dropped. */
const Cells = Schema.Struct({
  version: Schema.Natural,
  cells: Schema.Array(Schema.Tuple([Schema.String, Schema.Json])),
})
type Cells = typeof Cells.Type
const decode = Schema.decodeUnknownEffect(Cells)
const decodeSnapshot = Schema.decodeEffect(Schema.fromJsonString(Cells))

/** The fewest slots between two snapshots. */
const snapshotEvery = 256

const failing = (operation: StorageError["operation"]) => ({ message }: Error) =>
  new StorageError({ operation, problem: message })

/** One node's replica of the disk. It holds cells, but no logs. */
export class ReplicatedDisk {
  readonly #log: ReplicatedLogService
  readonly #applied = new Signal<never>()
  #cells = new Map<string, Schema.Json>()
  #version = 0
  /** The command that made this version, if it is known. */
  #last: Cells | undefined
  #next = Slot.make(0)
  #snapshotEnd = this.#next

  constructor(log: ReplicatedLogService) {
    this.#log = log
  }

  /** Applies the log until the node stops. */
  get follow(): Effect.Effect<never, NodeFailed | Schema.SchemaError> {
    return Effect.suspend(() => Stream.runForEach(this.#log.decidedSlots(this.#next), (slot) => this.#apply(slot)))
      .pipe(
        Effect.catchTag("Compacted", () => this.#restore()),
        Effect.forever,
      )
  }

  /** The disk for one life of a coordinator. A sync fails if another coordinator has written since the load. */
  open(): StorageService {
    let version = 0
    const pending: Array<Write> = []
    return {
      load: Effect.gen({ self: this }, function* () {
        yield* this.#reach(yield* Effect.mapError(this.#log.readIndex, failing("load")))
        version = this.#version
        return { cells: new Map(this.#cells), logs: new Map() }
      }),
      write: (writes) => {
        for (const write of writes) pending.push(write)
      },
      sync: Effect.gen({ self: this }, function* () {
        const cells = pending.splice(0).map((write) =>
          write._tag === "SetCell" ? [write.cell, write.value ?? null] : write
        )
        const command = yield* Effect.orDie(decode({ version: version++, cells }))
        const { slot } = yield* Effect.mapError(this.#log.propose(command), failing("sync"))
        yield* this.#reach(advance(slot))
        if (Equal.equals(this.#last, command)) return
        return yield* new StorageError({ operation: "sync", problem: "another coordinator has taken over" })
      }),
      deletesCells: true,
    }
  }

  #reach(slot: Slot): Effect.Effect<void> {
    return this.#applied.until(() => this.#next >= slot)
  }

  #apply({ commands, slot }: DecidedSlot<Schema.Json>): Effect.Effect<void, NodeFailed | Schema.SchemaError> {
    return Effect.gen({ self: this }, function* () {
      for (const json of commands) {
        const command = yield* decode(json)
        if (command.version !== this.#version) continue
        for (const [cell, value] of command.cells) {
          if (value === null) this.#cells.delete(cell)
          else this.#cells.set(cell, value)
        }
        this.#version++
        this.#last = command
      }
      this.#next = advance(slot)
      this.#applied.notify()
      if (this.#next - this.#snapshotEnd >= Math.max(snapshotEvery, this.#cells.size)) yield* this.#compact()
    })
  }

  #compact(): Effect.Effect<void, NodeFailed> {
    const text = JSON.stringify({ version: this.#version, cells: [...this.#cells] } satisfies Cells)
    const parts: Array<string> = []
    for (let at = 0; at < text.length; at += maxPartLength) parts.push(text.slice(at, at + maxPartLength))
    this.#snapshotEnd = this.#next
    return this.#log.compact({ end: this.#next, parts })
  }

  #restore(): Effect.Effect<void, Schema.SchemaError> {
    return Effect.gen({ self: this }, function* () {
      // A log drops slots only after it has a snapshot of them.
      const { end, parts } = Option.getOrThrow(yield* this.#log.snapshot)
      const { cells, version } = yield* decodeSnapshot(parts.join(""))
      this.#cells = new Map(cells)
      this.#version = version
      this.#last = undefined
      this.#next = this.#snapshotEnd = end
      this.#applied.notify()
    })
  }
}
