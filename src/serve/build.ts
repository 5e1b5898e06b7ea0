/**
 * Tells one build of a program from another by its code. A version number is not enough: it stays the same when a user
 * corrects a protocol or a service of their own.
 *
 * @module
 */
import { createHash } from "node:crypto"
import { readFileSync, realpathSync, statSync } from "node:fs"
import { createRequire } from "node:module"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { Option } from "effect"

const imports = /\b(?:from|import|require)\s*\(?\s*["']([^"'\s]+)["']/g

/** Asks Node's resolver, then Deno's import map. A match in a comment or a text may name no file. */
const resolve = (specifier: string, importer: string): Option.Option<string> =>
  Option.orElse(
    Option.liftThrowable(() => createRequire(importer).resolve(specifier))(),
    Option.liftThrowable(() => fileURLToPath(import.meta.resolve(specifier))),
  )

const read = Option.liftThrowable((file: string) => {
  const path = realpathSync(file)
  // An installer may backdate a file, but it creates it anew.
  const { birthtimeMs, mtimeMs } = statSync(path)
  return { path, text: readFileSync(path, "utf8"), changedMs: Math.max(birthtimeMs, mtimeMs) }
})

/**
 * A digest of these modules and all that they import, wherever the files are. If one has changed since `startedMs`, the
 * running code is not the code in the files, so the digest differs from the one that the next start will get.
 */
export const digestOf = (modules: ReadonlyArray<string>, startedMs: number): string => {
  const [hash, files] = [createHash("sha256"), new Set(modules)]
  for (const file of files) {
    const found = read(file)
    if (Option.isNone(found)) continue
    const { changedMs, path, text } = found.value
    hash.update(`${changedMs > startedMs} ${text.length} ${text}`)
    for (const [, specifier = ""] of text.matchAll(imports)) {
      if (!specifier.startsWith("node:")) Option.map(resolve(specifier, path), (imported) => files.add(imported))
    }
  }
  return hash.digest("hex").slice(0, 12)
}

let digest: string | undefined

/** The version and the digest of this program. It reads all code, so only a violated invariant asks for it. */
export const buildOf = (version: string): string => {
  const synod = new URL(import.meta.url.replace(/\/serve\/build\.([jt]s)$/, "/serve/mod.$1"))
  const own = synod.protocol === "file:" ? [fileURLToPath(synod)] : []
  digest ??= digestOf([...process.argv.slice(1, 2), ...own], performance.timeOrigin)
  return `${version} (build ${digest})`
}
