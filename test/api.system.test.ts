/** The public interface, against its report in `api/` and against that of the latest release. */
import { beforeAll, expect, it } from "vitest"
import {
  breaksBetween,
  derive,
  parts,
  readDeliberate,
  readReleased,
  readReport,
  type Report,
  unexcused,
} from "./api/report.ts"

let report: Report

beforeAll(async () => void (report = await derive()))

it("nothing that was released is gone or narrower, except on purpose", () => {
  const breaks = breaksBetween(readReleased(), report)
  expect(unexcused(breaks)).toEqual([])
  expect(readDeliberate().filter((place) => !breaks.has(place)), "listed as deliberate, but not broken").toEqual([])
})

it.each(parts)("api/%s.txt is up to date, as `deno task api` writes it", (part) => {
  const [kept, derived] = [readReport()?.[part], report[part]]
  // A diff of the whole text would take minutes.
  const [was, is] = [new Set(kept?.split("\n")), new Set(derived.split("\n"))]
  expect({ removed: [...was.difference(is)], added: [...is.difference(was)] }).toEqual({ removed: [], added: [] })
  expect(kept === derived, "the order of the lines").toBe(true)
})
