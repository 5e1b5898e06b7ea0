/**
 * Refuses the commands that do not work in a bundle. They start or recognize modules by the paths of their files.
 *
 * @module
 */
import { Effect, Schema } from "effect"

/** The program is a bundle that contains Synod. */
export class Bundled extends Schema.TaggedError<Bundled>()("Bundled", { command: Schema.String }) {
  override get message(): string {
    return `"${this.command}" needs the files of Synod, and this program is a bundle: leave packages out of the bundle ` +
      "(esbuild: --packages=external)"
  }
}

/** Fails if this module is no longer a file of its own. */
export const refuseInBundle = (command: string): Effect.Effect<void, Bundled> =>
  /\/cli\/bundled\.[jt]s\b/.test(import.meta.url) ? Effect.void : Effect.fail(new Bundled({ command }))
