import { expect, test } from "vitest"
import { linesOf } from "../../../src/replicated/server/plainHttp.ts"

test("a header that has passed once is checked again when its value changes", () => {
  expect(linesOf({ etag: "1" })).toBe("etag: 1\r\n")
  expect(linesOf({ etag: "2" })).toBe("etag: 2\r\n")
  expect(() => linesOf({ etag: "2\r\nset-cookie: a" })).toThrow("characters that HTTP does not allow")
})

test("a header of the port gives way to one of the route", () => {
  expect(linesOf({ vary: "origin", "synod-cluster": "a" }, { vary: "accept" })).toBe("synod-cluster: a\r\n")
})
