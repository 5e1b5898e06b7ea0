/**
 * The flags with which `synod start` has founded the cluster in a directory. Without them, a forgotten flag looks like a
 * lost disk.
 *
 * @module
 */
import { Effect, FileSystem, Option, Path, Schema } from "effect"
import { write } from "../internal/files.ts"
import { publicName } from "../serve/settings/keyFiles.ts"

const Flags = Schema.Struct({
  protocol: Schema.String,
  nodes: Schema.Natural,
  viewService: Schema.optional(Schema.String),
})
/** The flags that shape a cluster. */
export type Flags = typeof Flags.Type

/** The file beside the disks that holds them. */
export const fileName = "flags.json"

/** The directory holds a cluster that was founded with other flags. */
export class OtherFlags extends Schema.TaggedError<OtherFlags>()("OtherFlags", {
  directory: Schema.String,
  first: Flags,
  /** Whether the cluster has keys, so that it can change neither its members nor its protocol. */
  isFixed: Schema.Boolean,
}) {
  override get message(): string {
    const { nodes, protocol, viewService } = this.first
    return `"${this.directory}" holds a cluster that began with --protocol ${protocol} --nodes ${nodes}` +
      `${viewService === undefined ? "" : ` --view-service ${viewService}`}: start it with those flags. ` +
      (this.isFixed ? "" : "Change it with synod protocol or synod members add while it serves. ") +
      "For a new cluster, name another --directory"
  }
}

/**
 * Records the flags of a cluster that has no disks yet. Later, it refuses flags that leave out the view service, or that
 * differ and would replace a disk or change a cluster with keys. Earlier versions have recorded nothing.
 */
export const keepOrCheck = Effect.fnUntraced(
  function* (directory: string, given: Flags, hasDisks: ReadonlyArray<boolean>) {
    const { join } = yield* Path.Path
    const file = join(directory, fileName)
    if (!hasDisks.includes(true)) return yield* write(file, JSON.stringify(given))
    const { exists, readFileString } = yield* FileSystem.FileSystem
    if (!(yield* exists(file))) return
    // A crash during the first start may have cut the file short.
    const recorded = Schema.decodeUnknownOption(Schema.fromJsonString(Flags))(yield* readFileString(file))
    if (Option.isNone(recorded)) return
    const first = recorded.value
    const lacksService = first.viewService !== undefined && given.viewService === undefined
    const differs = first.protocol !== given.protocol || first.nodes !== given.nodes
    const isFixed = yield* exists(join(directory, publicName))
    if (lacksService || (differs && (isFixed || hasDisks.includes(false)))) {
      return yield* new OtherFlags({ directory, first, isFixed })
    }
  },
)
