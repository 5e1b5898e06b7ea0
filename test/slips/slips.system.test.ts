/** The corpus runs outside the gate. This only keeps it from falling behind the code. */
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { expect, it } from "@effect/vitest"
import { root } from "../support/copyProject.ts"
import { edited, load, namesIn } from "./Slip.ts"

it.each([...namesIn("open"), ...namesIn("held-out")])("%s still fits the code", async (name) => {
  const { edits } = await load(name)
  const isChanged = (file: string, text: string) => edited(file, text, edits) !== text
  expect(edits.every(({ file }) => isChanged(file, readFileSync(join(root, file), "utf8")))).toBe(true)
})
