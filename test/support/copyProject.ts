/** Changed copies of the project, in the directory for temporary files. The working tree is only read. */
import { Buffer } from "node:buffer"
import { createHash } from "node:crypto"
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join, relative } from "node:path"
import { fileURLToPath } from "node:url"

export const root: string = fileURLToPath(new URL("../..", import.meta.url))

/** The directory of all copies. */
export const home: string = join(tmpdir(), "synod-mutants")

/** The files in some folders of a project. */
export const filesIn = (project: string, ...folders: ReadonlyArray<string>): ReadonlyArray<string> =>
  folders.map((folder) => join(project, folder)).filter(existsSync)
    .flatMap((folder) => readdirSync(folder, { recursive: true, withFileTypes: true }))
    .filter((entry) => entry.isFile()).map(({ name, parentPath }) => relative(project, join(parentPath, name))).sort()

/**
 * Brings the copy with this identity up to date, and returns its directory. Each file of TypeScript goes through `change`.
 * Deno compiles only what has changed.
 */
export const copyProject = (identity: string, change: (file: string, text: string) => string): string => {
  const directory = join(home, createHash("sha256").update(identity).digest("hex").slice(0, 12))
  const copied = ["src", "test", "examples"]
  const files = [...filesIn(root, ...copied), "deno.json", "deno.lock", "package.json", "vitest.config.ts"]
  for (const gone of new Set(filesIn(directory, ...copied)).difference(new Set(files))) rmSync(join(directory, gone))
  for (const file of files) {
    const [path, original] = [join(directory, file), readFileSync(join(root, file))]
    const content = file.endsWith(".ts") ? Buffer.from(change(file, original.toString())) : original
    // Another run may be reading the file.
    if (existsSync(path) && content.equals(readFileSync(path))) continue
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, content)
  }
  const modules = join(directory, "node_modules")
  if (!existsSync(modules)) symlinkSync(join(root, "node_modules"), modules)
  return directory
}
