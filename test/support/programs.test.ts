import { writeFileSync } from "node:fs"
import { expect, it } from "vitest"
import { temporaryDirectory } from "../cli/program.ts"
import { browserPath, pathOf } from "./programs.ts"

const directoryWith = (...programs: ReadonlyArray<string>) => {
  const directory = temporaryDirectory()
  for (const program of programs) writeFileSync(`${directory}/${program}`, "", { mode: 0o755 })
  return directory
}

it("a missing program is named, with how to install it", () => {
  const PATH = directoryWith("git")
  expect(pathOf("git", { PATH })).toBe(`${PATH}/git`)
  expect(() => pathOf("ps", { PATH })).toThrow(/need ps, .*apt-get install procps/)
  expect(() => browserPath({ PATH })).toThrow(/apt-get install chromium\), or set CHROMIUM/)
})

it("the browser is found on the PATH, unless CHROMIUM names another", () => {
  const [PATH, elsewhere] = [directoryWith("google-chrome"), directoryWith("chrome")]
  expect(browserPath({ PATH })).toBe(`${PATH}/google-chrome`)
  expect(browserPath({ PATH, CHROMIUM: `${elsewhere}/chrome` })).toBe(`${elsewhere}/chrome`)
  expect(() => browserPath({ PATH, CHROMIUM: `${elsewhere}/chrom` })).toThrow("which is not a program")
})
