/** A mistake that an engineer could make, with the proof that it does harm. */
import { readdirSync } from "node:fs"
import type { Effect } from "effect"

/** Replaces a text that occurs once in a file. The path starts at the project's root. */
export interface Edit {
  readonly file: string
  readonly from: string
  readonly to: string
}

export interface Slip {
  readonly mistake: string
  /** All that the search is told. `program` has the command line of `synod`, and by default is `synod` itself. */
  readonly hint: { readonly protocol?: string; readonly service?: string; readonly program?: string }
  readonly edits: ReadonlyArray<Edit>
  /** Returns the harm that it has seen, or `undefined` on the unchanged code. It uses no search. */
  readonly witness: Effect.Effect<string | undefined, unknown>
}

/** The slips that may guide work on the search, and those that only judge it. */
export type Folder = "open" | "held-out"

/** The names of the slips in a folder, as in `open/raft-forgets-its-vote`. */
export const namesIn = (folder: Folder): ReadonlyArray<string> =>
  readdirSync(new URL(folder, import.meta.url)).map((file) => `${folder}/${file.replace(/\.ts$/, "")}`).sort()

export const load = async (name: string): Promise<Slip> => (await import(`${import.meta.dirname}/${name}.ts`)).slip

/** The text of a file with its edits. Throws if one no longer fits. */
export const edited = (file: string, text: string, edits: ReadonlyArray<Edit>): string =>
  edits.filter((edit) => edit.file === file).reduce((before, { from, to }) => {
    const parts = before.split(from)
    if (parts.length === 2) return parts.join(to)
    throw new Error(
      `the text of an edit occurs ${parts.length - 1} times in ${file}; make the same slip in today's code`,
    )
  }, text)
