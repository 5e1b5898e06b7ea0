/**
 * A disk in a directory. README.md describes the files and the guarantees.
 *
 * @module
 */
import { Context, Effect, Layer } from "effect"
import { checkOptions, type Forms } from "../../internal/options.ts"
import { Storage } from "../Storage.ts"
import type { Options } from "./Directory.ts"
import type { DirectoryRefused } from "./failures.ts"
import { make, SqliteDisk } from "./serve.ts"

export type { Options }

const forms: Forms<Options> = {
  directory: "string",
  cluster: "string",
  node: "string",
  start: ["existing", "new", "replaced"],
}

/**
 * The disk of a node, in a directory of its own. Fails if the directory is damaged, in use, of another node, or not in
 * the state that `start` says.
 */
export const layer = (options: Options): Layer.Layer<Storage | SqliteDisk, DirectoryRefused> => {
  checkOptions("SqliteStorage.layer", options, forms)
  return Layer.effectContext(
    Effect.map(
      make(options),
      ({ disk, storage }) => Context.make(Storage, storage).pipe(Context.add(SqliteDisk, disk)),
    ),
  )
}
