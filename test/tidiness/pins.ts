import { type File, perFile, type Rule } from "./rule.ts"

const pinned = /^npm:(@[\w-]+\/)?[\w.-]+@\d+\.\d+\.\d+(-[\w.]+)?(\/.+)?$/

/**
 * Effect may be a range, which the lock file pins. A program and Synod must share one copy of it, in the version that the
 * program chooses. Deno has no way to write the narrower range of package.json.
 */
const shared = /^npm:effect@\^\d+\.\d+\.\d+$/

const isPinned = (specifier: string): boolean => pinned.test(specifier) || shared.test(specifier)

/** With exact versions, a clone installs the same code today and next year. */
export const pins: Rule = perFile(
  "deno.json pins exact versions",
  (path) => /(^|\/)deno\.json$/.test(path),
  function* (file) {
    const { imports = {} }: { readonly imports?: Record<string, string> } = JSON.parse(file.text)
    for (const specifier of Object.values(imports).filter((specifier) => !isPinned(specifier))) {
      const line = file.text.slice(0, file.text.indexOf(`"${specifier}"`)).split("\n").length
      yield { line, fault: `imports ${specifier}`, cure: "write npm:name@x.y.z, with one exact version" }
    }
  },
)

const read = (tree: ReadonlyArray<File>, path: string) => tree.find((file) => file.path === path)?.text ?? "{}"

/** The lowest version of a range. */
const versionOf = (specifier: string): string => specifier.replace(/^npm:@?[^@]+@/, "").replace(/^(\^|>=)| <.*/g, "")

/**
 * What npm installs for a user is then what the tests ran with, or newer. It never installs an optional peer, and refuses a
 * project whose own version is outside the range, so that range may begin lower.
 */
export const versions: Rule = {
  name: "package.json names the versions of deno.json",
  check: (tree) => {
    const { imports = {} }: { readonly imports?: Record<string, string> } = JSON.parse(read(tree, "deno.json"))
    const text = read(tree, "package.json")
    const { dependencies, devDependencies, optionalDependencies, peerDependencies }: Record<
      string,
      Record<string, string>
    > = JSON.parse(text)
    const { peerDependenciesMeta = {} }: Record<string, Record<string, { readonly optional?: boolean }>> = JSON.parse(
      text,
    )
    const peers = Object.entries(peerDependencies ?? {}).filter(([name]) => !peerDependenciesMeta[name]?.optional)
    const named = [...Object.entries({ ...dependencies, ...devDependencies, ...optionalDependencies }), ...peers]
    return named.flatMap(([name, version]) => {
      const wanted = versionOf(imports[name] ?? "none")
      if (versionOf(version) === wanted) return []
      const line = text.slice(0, text.indexOf(`"${name}"`)).split("\n").length
      const fault = `names ${name} ${version}, and deno.json ${wanted}`
      return [{ path: "package.json", line, fault, cure: "write the same version in both" }]
    })
  },
}
