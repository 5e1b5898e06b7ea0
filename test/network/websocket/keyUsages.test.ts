/** The usages that certificates list, as each kind of authority writes them. */
import { X509Certificate } from "node:crypto"
import { expect, it } from "vitest"
import { Effect } from "effect"
import { usagesOf } from "../../../src/network/websocket/keyUsages.ts"
import { makeAuthority, makeIdentity, type Usages } from "./certificates.ts"

const authority = await makeAuthority()

const usagesIn = (pem: string) => Effect.runPromise(usagesOf(new X509Certificate(pem)))

it.each<readonly [Usages, ReadonlyArray<string>]>([
  [{ serverAuth: true, clientAuth: true }, ["serverAuth", "clientAuth"]],
  [{ serverAuth: true }, ["serverAuth"]],
  [{ clientAuth: true }, ["clientAuth"]],
  [{ codeSigning: true }, []],
  [{ codeSigning: true, emailProtection: true, timeStamping: true, clientAuth: true }, ["clientAuth"]],
])("a certificate with the extended key usage %o is valid for %o", async (usages, sides) => {
  const { certificate } = await makeIdentity("a.test", authority, { usages })
  expect(await usagesIn(certificate)).toEqual(sides)
})

it("a certificate without an extended key usage is valid for both sides", async () => {
  expect(await usagesIn(authority.certificate)).toEqual(["serverAuth", "clientAuth"])
})
