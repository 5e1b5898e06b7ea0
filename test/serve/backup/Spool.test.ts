import { expect, it } from "vitest"
import * as Text from "../../../src/model/Text.ts"
import { Spool } from "../../../src/serve/backup/Reader.ts"

it("parts beyond its room leave the memory, and come back as they were", () => {
  const [spool, parts] = [new Spool(4), ["kept", "é\n\uD83D", "\uDE00", ""]]
  for (const part of parts) spool.add(part)
  expect(spool.texts.map(Text.read)).toEqual(parts)
  expect(spool.texts.filter((text) => typeof text === "string")).toEqual(["kept"])
})
