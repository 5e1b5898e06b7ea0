/**
 * Checks the links of the built pages.
 *
 * @module
 */
import { existsSync, readFileSync } from "node:fs"
import { join } from "node:path/posix"

const origin = "http://site.invalid"

/** The links of these pages that lead to no file of the site, or to no heading in it. */
export const deadLinks = (site: string, pages: ReadonlyArray<string>): ReadonlyArray<string> => {
  const read = (path: string): string => readFileSync(join(site, path), "utf8")
  const isAlive = ({ hash, pathname }: URL): boolean => {
    const path = decodeURIComponent(pathname.replace(/\/$/, "/index.html"))
    return existsSync(join(site, path)) &&
      (hash === "" || read(path).includes(` id="${decodeURIComponent(hash.slice(1))}"`))
  }
  return pages.flatMap((page) => {
    const links = new Set(Array.from(read(page).matchAll(/<(?:a|img) [^>]*?(?:href|src)="([^"]+)"/g), ([, to]) => to))
    const urls = Array.from(links, (link) => new URL(`${link}`, `${origin}/${page}`))
    return urls.filter((url) => url.origin === origin && !isAlive(url)).map((url) =>
      `${page}: ${url.pathname}${url.hash}`
    )
  })
}
