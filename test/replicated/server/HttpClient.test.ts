import { expect, test } from "vitest"
import { kindOf } from "../../../src/replicated/server/HttpClient.ts"

test.each([
  ["/", "/"],
  ["/health?from=/a/b/c", "/health"],
  ["/v1/kv", "/v1/kv"],
  ["/v1/kv/", "/v1/kv/*"],
  ["/v1/actors/Counter/7/Add", "/v1/actors/*/*/*"],
  [`/v1/${"x".repeat(1000)}/key`, `/v1/${"x".repeat(30)}/*`],
])("the kind of a request has its first two segments and the number of the others (%#)", (url, pattern) => {
  expect(kindOf("GET", url)).toBe(`GET ${pattern}`)
})
