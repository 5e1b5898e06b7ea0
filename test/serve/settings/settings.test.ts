/** The table of settings in the manual matches the settings of the program. */
import { readFileSync } from "node:fs"
import { describe, expect, it } from "vitest"
import { markdownTable } from "markdown-table"
import { flagOf, variableOf } from "../../../src/serve/settings/load.ts"
import { type Setting, settings } from "../../../src/serve/settings/settings.ts"

const page = readFileSync(new URL("../../../docs/settings.md", import.meta.url), "utf8")

const rows = Object.entries<Setting<unknown>>(settings).map(([name, { otherwise, what }]) => [
  `\`${name}\``,
  `\`--${flagOf(name)}\``,
  `\`${variableOf(name)}\``,
  what,
  otherwise === "" ? "must be set" : otherwise,
])

describe("docs/settings.md", () => {
  it("lists every setting with its flag, its variable, its description and its default", () => {
    const table = markdownTable([["in the file", "flag", "environment", "what it is", "default"], ...rows])
    const [, stands] = /<!-- settings:.*?-->\n\n(.*?)\n*<!-- end of settings -->/s.exec(page) ?? []
    expect(stands).toBe(table)
  })
})
