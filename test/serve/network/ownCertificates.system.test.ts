/**
 * The warnings of a node about its own certificates. Peers refuse faulty ones, and otherwise only their logs would say
 * why.
 */
import { writeFileSync } from "node:fs"
import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import { expect, it } from "@effect/vitest"
import { Effect, FileSystem } from "effect"
import { TestClock } from "effect/testing"
import { watchOwnCertificates } from "../../../src/serve/network/certificates.ts"
import { load } from "../../../src/serve/settings/load.ts"
import { boot, temporaryDirectory } from "../../cli/program.ts"
import { makeAuthority, makeIdentity, type Usages } from "../../network/websocket/certificates.ts"
import { loggedTo } from "../../support/loggedTo.ts"

const authority = await makeAuthority()
const expiry = new Date("2031-05-04T00:00:00Z")
const day = 24 * 60 * 60 * 1000
const daysBefore = (days: number) => new Date(expiry.getTime() - days * day)

/** The certificate's usages, and whether it is for peers instead of clients. */
interface More {
  readonly usages?: Usages
  readonly peerCertificateName?: string
}

/** The log of node a at a host, from this many days before its certificate expires. The certificate is for `named`. */
const watched = Effect.fnUntraced(function* (host: string, named: string, days: number, more: More = {}) {
  const { makeTempDirectoryScoped, writeFileString } = yield* FileSystem.FileSystem
  const directory = yield* makeTempDirectoryScoped()
  const validity = { notBeforeDate: daysBefore(365), notAfterDate: expiry }
  const { peerCertificateName, ...usages } = more
  const { certificate, key } = yield* Effect.promise(() => makeIdentity(named, authority, { ...validity, ...usages }))
  const file = Effect.fnUntraced(function* (name: string, text: string) {
    yield* writeFileString(`${directory}/${name}`, text)
    return `${directory}/${name}`
  })
  // Some authorities write a chain with the root first.
  const [shown, own] = [yield* file("pem", authority.certificate + certificate), yield* file("key", key)]
  const tls = peerCertificateName === undefined
    ? { clientCertificate: shown, clientKey: own }
    : { peerCertificate: shown, peerKey: own, peerAuthority: shown, peerCertificateName }
  const members = `a=${host}:1:2, b=b.test:1:2`
  const flags = { node: "a", members, secret: "s3cret", directory, ...tls }
  yield* TestClock.setTime(daysBefore(days).getTime())
  const lines: Array<string> = []
  const settings = yield* load({ flags, environment: {} })
  yield* loggedTo(lines, watchOwnCertificates(settings))
  return lines
}, Effect.provide(NodeFileSystem.layer))

it.effect.each<readonly [string, string]>([
  ["a.test", "a.test"],
  ["10.0.0.1", "10.0.0.1"],
  ["[fd00::1]", "fd00::1"],
  ["a.synod.test", "*.synod.test"],
  ["a.test", "A.Test"],
])("at %s, a certificate for %s causes no warning", ([host, named]) =>
  Effect.gen(function* () {
    expect(yield* watched(host, named, 15)).toEqual([])
  }))

it.effect.each<readonly [number, string]>([
  [13, `expires at 2031-05-04T00:00:00.000Z: `],
  [0, `expired at 2031-05-04T00:00:00.000Z: `],
  [366, `is not valid before 2030-05-04T00:00:00.000Z: `],
])(
  "%d days before the certificate expires, it logs a warning with the cure",
  ([days, words]) =>
    Effect.gen(function* () {
      expect(yield* watched("a.test", "a.test", days)).toEqual([
        expect.stringContaining(`Warn: its own certificate (setting "clientCertificate") ${words}`),
      ])
    }),
)

it.effect("it warns about a certificate that is for another name or address", () =>
  Effect.gen(function* () {
    const words = (host: string, named: string) =>
      `Warn: its own certificate (setting "clientCertificate") is not for "${host}", where the members find this node, ` +
      `but for ${named}, DNS:localhost, IP Address:127.0.0.1: `
    const [byName] = yield* watched("a.test", "b.test", 100)
    expect(byName).toContain(words("a.test", "DNS:b.test"))
    const [byAddress] = yield* watched("[fd00::1]", "10.0.0.1", 100)
    expect(byAddress).toContain(words("fd00::1", "IP Address:10.0.0.1"))
  }))

it.effect("it warns about a certificate that is not for servers", () =>
  Effect.gen(function* () {
    expect(yield* watched("a.test", "a.test", 100, { usages: { clientAuth: true } })).toEqual([
      expect.stringContaining(`(setting "clientCertificate") lacks serverAuth in its extended key usage: `),
    ])
    expect(yield* watched("a.test", "a.test", 100, { usages: { serverAuth: true } })).toEqual([])
  }))

it.effect("it warns about a certificate for peers that is not for clients, or lacks the required name", () =>
  Effect.gen(function* () {
    const own = (more: More) => watched("a.test", "a.test", 100, { peerCertificateName: "{host}", ...more })
    expect(yield* own({})).toEqual([])
    expect(yield* own({ usages: { serverAuth: true } })).toEqual([
      expect.stringContaining(`(setting "peerCertificate") lacks clientAuth in its extended key usage: `),
    ])
    expect(yield* own({ peerCertificateName: "{node}.peers.test" })).toEqual([
      expect.stringContaining(`is not for "a.peers.test", as peerCertificateName requires, but for DNS:a.test, `),
    ])
  }))

it.effect("it checks again every day", () =>
  Effect.gen(function* () {
    const lines = yield* watched("a.test", "a.test", 16)
    expect(lines).toEqual([])
    yield* TestClock.adjust("3 days")
    expect(lines).toEqual([expect.stringContaining("expires at")])
    yield* TestClock.adjust("13 days")
    expect(lines.at(-1)).toContain("expired at")
  }))

it("a running node logs these warnings", async () => {
  const directory = temporaryDirectory()
  const validity = { notBeforeDate: new Date("2020-01-01"), notAfterDate: new Date("2021-01-01") }
  const { certificate, key } = await makeIdentity("a.test", authority, validity)
  writeFileSync(`${directory}/a.pem`, certificate)
  writeFileSync(`${directory}/a.key`, key)
  const cluster = boot({ SYNOD_CLIENT_CERTIFICATE: `${directory}/a.pem`, SYNOD_CLIENT_KEY: `${directory}/a.key` })
  await cluster.printed(/^a │ .*its own certificate \(setting "clientCertificate"\) expired at 2021-01-01T/)
  await cluster.stop()
})
