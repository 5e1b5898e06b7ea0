/** The pages of the manual, as their tests read them. */
import { readFileSync } from "node:fs"
import { dirname } from "node:path/posix"

/** The headings of a text, each with its fragment as GitHub makes it. A "#" in a block of code begins a comment. */
export const headingsOf = (text: string): ReadonlyArray<{ fragment: string; level: number; index: number }> =>
  Array.from(text.matchAll(/^( *)```.*?^\1```$|^(#+) ([^\n]+)/gms)).flatMap(({ 2: marks, 3: title = "", index }) => {
    const fragment = title.toLowerCase().replace(/[^\p{L}\p{N}\s_-]/gu, "").replace(/\s/g, "-")
    return marks === undefined ? [] : [{ fragment, level: marks.length, index }]
  })

/** The text of a page. With a fragment, as in `docs/security.md#tls`, only that section and its subsections. */
export const textOf = (page: string): string => {
  const [path = "", fragment] = page.split("#")
  const text = readFileSync(path, "utf8")
  if (fragment === undefined) return text
  const headings = headingsOf(text)
  const start = headings.find((heading) => heading.fragment === fragment)
  if (start === undefined) throw new Error(`${path} has no heading #${fragment}`)
  const end = headings.find(({ index, level }) => index > start.index && level <= start.level)
  return text.slice(start.index, end?.index)
}

/** The blocks of a page or a section in a language, in their order, without the indentation of a list. */
export const blocksOf = (page: string, language: string): ReadonlyArray<string> =>
  Array.from(textOf(page).matchAll(/^( *)```(\w*)\n(.*?)^\1```$/gms)).flatMap((
    [, indentation = "", name, code = ""],
  ) => name === language ? [code.replaceAll(new RegExp(`^${indentation}`, "gm"), "")] : [])

/** The command lines of a page or a section, in their order, without comments. */
export const commandsOf = (page: string): ReadonlyArray<string> =>
  blocksOf(page, "sh").flatMap((block) => block.replaceAll("\\\n", " ").split("\n"))
    .map((line) => line.replace(/(^|\s+)#.*$/, "").trim())
    .filter((line) => line !== "")

/** Runs a command line in a shell, and returns its output. Fails with its complaint if it does not succeed. */
export const sh = async (line: string, env: { readonly [variable: string]: string } = {}): Promise<string> => {
  const path = `${dirname(Deno.execPath())}:${Deno.env.get("PATH")}`
  const { code, stderr, stdout } = await new Deno.Command("sh", {
    args: ["-c", line],
    env: { NO_COLOR: "1", ...env, PATH: env.PATH ?? path },
  }).output()
  const decoder = new TextDecoder()
  if (code !== 0) throw new Error(`${line}: ${decoder.decode(stderr)}`)
  return decoder.decode(stdout).trim()
}
