/** The explanations that an operator gets for errors of Node's modules. */
import { expect, it } from "vitest"
import { problemOf, type Usage } from "../../../src/network/websocket/tls.ts"

const caller = { isSecure: true, hasCertificate: false, toTls: "talk TLS", toPlain: "talk none" }

it.each([
  ["HPE_INVALID_CONSTANT", /so it may use TLS: talk TLS \(it failed\)$/],
  ["ERR_SSL_WRONG_VERSION_NUMBER", /it does not use TLS, but this side does: talk none \(it failed\)$/],
  ["UNABLE_TO_VERIFY_LEAF_SIGNATURE", /^its certificate has expired, .* renew it, .* \(it failed\)$/],
  ["ERR_TLS_CERT_ALTNAME_INVALID", /^its certificate is for another host: connect by a name .* \(it failed\)$/],
  ["ECONNREFUSED", /^it failed$/],
])(
  "explains the failure %s, with the certificate at fault and what to do",
  (code, told) => {
    expect(problemOf({ code, message: "it failed" }, caller)).toMatch(told)
  },
)

it("if the other side hangs up, the cause may be this side's certificate, if it has shown one", () => {
  const hungUp = { code: "ECONNRESET", message: "socket hang up" }
  const problemWith = (usages?: Array<Usage>) => problemOf(hungUp, { ...caller, hasCertificate: true, usages })
  expect(problemWith()).toMatch(/^it hung up, perhaps .* check that the certificate is valid for clientAuth/)
  expect(problemWith(["serverAuth", "clientAuth"])).toMatch(
    /^it hung up, perhaps because it rejected this side's certificate/,
  )
  expect(problemWith(["serverAuth"])).toMatch(
    /^the other side rejected this side's certificate, which lacks clientAuth in its extended key usage: issue one for/,
  )
  expect(problemOf(hungUp, caller)).toBe("socket hang up")
  expect(problemOf(hungUp, { ...caller, isSecure: false })).toBe(
    "it hung up without an answer, as a node that stops does, or a proxy whose node is down. " +
      "If it runs and uses TLS, talk TLS (socket hang up)",
  )
  const early = "Client network socket disconnected before secure TLS connection was established"
  expect(problemOf({ ...hungUp, message: early }, caller)).toMatch(/a proxy whose node is down. If it runs without TLS/)
})
