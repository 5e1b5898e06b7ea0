/** What a disk, or a careless copy, does to one file. */
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs"
import { Effect, Random } from "effect"
import { between, oneOf } from "../support/chance.ts"

export interface Harm {
  /** The path within its directory. */
  readonly file: string
  readonly kind: "a wrong bit" | "cut short" | "missing" | "an older copy"
  readonly detail: string
  readonly inflict: (directory: string) => void
}

const filesIn = (directory: string) =>
  readdirSync(directory, { recursive: true, encoding: "utf8" })
    .filter((file) => statSync(`${directory}/${file}`).isFile()).sort()

/** What a file is for: its name without numbers. */
export const roleOf = (file: string): string => file.replace(/.*\//, "").replace(/\d+/g, "")

/** A new file takes the place of the old one, which may have other names too. */
const harm = (file: string, kind: Harm["kind"], detail: string, change: (bytes: Buffer) => Buffer | undefined) => ({
  ...{ file, kind, detail },
  inflict: (directory: string) => {
    const bytes = change(readFileSync(`${directory}/${file}`))
    rmSync(`${directory}/${file}`)
    if (bytes !== undefined) writeFileSync(`${directory}/${file}`, bytes)
  },
})

export const wrongBit = (file: string, bit: number): Harm =>
  harm(file, "a wrong bit", `bit ${bit % 8} of byte ${bit >> 3}`, (bytes) => {
    bytes.writeUInt8(bytes.readUInt8(bit >> 3) ^ 1 << bit % 8, bit >> 3)
    return bytes
  })

const cut = (file: string, length: number) =>
  harm(file, "cut short", `to ${length} bytes`, (bytes) => bytes.subarray(0, length))

/** Headers and trailers are short, and decide how the rest is read. */
const placeIn = (size: number) =>
  Effect.flatten(
    oneOf(between(0, Math.min(size, 64) - 1), between(Math.max(0, size - 64), size - 1), between(0, size - 1)),
  )

/** The file as it was, or else the last one that had its role. */
const olderCopyOf = (file: string, directory: string, older: string): ReadonlyArray<Harm> => {
  const same = existsSync(`${older}/${file}`) ? [file] : filesIn(older).filter((one) => roleOf(one) === roleOf(file))
  return same.slice(-1).flatMap((one) => {
    const bytes = readFileSync(`${older}/${one}`)
    return bytes.equals(readFileSync(`${directory}/${file}`)) ? [] : [harm(file, "an older copy", one, () => bytes)]
  })
}

/** Each kind of harm to each file of a directory. `draws` says how many places in a file are tried. */
export const harmsTo = (directory: string, older: string, draws: number, seed: number): ReadonlyArray<Harm> =>
  Effect.runSync(Random.withSeed(
    Effect.gen(function* () {
      const harms: Array<Harm> = []
      for (const file of filesIn(directory)) {
        const bytes = readFileSync(`${directory}/${file}`)
        const size = bytes.length
        harms.push(harm(file, "missing", "", () => undefined), ...olderCopyOf(file, directory, older))
        if (size === 0) continue
        harms.push(cut(file, 0))
        for (let draw = 0; draw < draws; draw++) {
          harms.push(wrongBit(file, 8 * (yield* placeIn(size)) + (yield* between(0, 7))))
          const place = yield* placeIn(size)
          harms.push(cut(file, yield* oneOf(place, bytes.lastIndexOf("\n", Math.max(0, place - 1)) + 1)))
        }
      }
      return harms
    }),
    seed,
  ))

/** Each wrong bit that the files with these names can have. */
export const everyBitOf = (directory: string, names: RegExp): ReadonlyArray<Harm> =>
  filesIn(directory).filter((file) => names.test(file)).flatMap((file) =>
    Array.from({ length: 8 * statSync(`${directory}/${file}`).size }, (_, bit) => wrongBit(file, bit))
  )
