/**
 * Collects the site: the README, and all that its links lead to. The manual links examples, tests and code, so those are part of it.
 *
 * @module
 */
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs"
import { basename, dirname, extname, join, relative } from "node:path/posix"

/** All by their names in the site. */
export interface Pages {
  /** Markdown. */
  readonly texts: ReadonlyMap<string, string>
  /** The paths of the files that are served as they are. */
  readonly files: ReadonlyMap<string, string>
}

/** A block of code, or a link to a file of the project. */
const codeOrLink = /^( *)(`{3,}).*?^\1\2$|(?<=\]\()(?![a-z]+:)([^)#]+)/gms

const isDirectory = (path: string): boolean => statSync(path).isDirectory()

/** Code stays plain text, because highlighting all of it takes minutes. */
const isPage = (path: string): boolean => isDirectory(path) || extname(path) === ".md"

/** A directory stands for its README, if it has one. */
const resolved = (path: string): string =>
  isDirectory(path) && existsSync(join(path, "README.md")) ? join(path, "README.md") : path

/** Code ends in `.txt`, since a web server would take a `.ts` file for a video. */
const nameOf = (path: string): string => {
  if (isDirectory(path)) return join(path, "index.md")
  if (basename(path) === "README.md") return join(dirname(path), "index.md")
  return [".md", ".png"].includes(extname(path)) ? path : `${path}.txt`
}

const listingOf = (directory: string): string => {
  const files = readdirSync(directory).filter((name) => !isDirectory(join(directory, name))).toSorted()
  return `# ${directory}\n\n${files.map((name) => `- [\`${name}\`](${name})\n`).join("")}`
}

/** Comments are left out, because VitePress would show them as text. */
const markdownOf = (path: string): string =>
  isDirectory(path) ? listingOf(path) : readFileSync(path, "utf8").replace(/^ *<!-- .* -->\n/gm, "")

/** Only the manual is searched. */
const frontMatterOf = (path: string): string =>
  path.startsWith("docs/") ? "" : "---\nsearch: false\nprev: false\nnext: false\n---\n"

/** Run it in the project's root. */
export const collectPages = (): Pages => {
  const texts = new Map<string, string>()
  const files = new Map<string, string>()
  const paths = new Set(["README.md"])
  for (const path of paths) {
    const directory = dirname(nameOf(path))
    const follow = (link: string): string => {
      const target = resolved(join(directory, link))
      if (isPage(target)) paths.add(target)
      else files.set(nameOf(target), target)
      return `./${relative(directory, nameOf(target))}`
    }
    const text = markdownOf(path).replace(codeOrLink, (all, _, fence) => fence === undefined ? follow(all) : all)
    texts.set(nameOf(path), frontMatterOf(path) + text)
  }
  return { texts, files }
}
