import { Buffer } from "node:buffer"
import { createPrivateKey, generateKeyPairSync } from "node:crypto"
import { expect, it } from "@effect/vitest"
import { Effect, Redacted } from "effect"
import type { Tls } from "../../../src/network/websocket/mod.ts"
import { type Identity, makeAuthority, makeIdentity } from "./certificates.ts"
import { counted, datagram, id, isConnected, meet, node, run, until } from "./nodes.ts"
import { connect, connectAsB } from "./Stranger.ts"
import { loggedTo } from "../../support/loggedTo.ts"

const authority = await makeAuthority()
const otherAuthority = await makeAuthority()
const [ours, theirs] = [await makeIdentity("a.test", authority), await makeIdentity("a.test", otherAuthority)]

const tls = (changed: Partial<Tls> = {}): Tls => ({
  certificate: ours.certificate,
  key: Redacted.make(ours.key),
  authority: authority.certificate,
  ...changed,
})

/** A client's options with this certificate, which believes our authority. */
const withIdentity = ({ certificate, key }: Identity) => ({ ca: authority.certificate, cert: certificate, key })

const peers = { b: "wss://127.0.0.1:9" }

it("nodes talk over mutual TLS", () =>
  run(Effect.gen(function* () {
    const [a, b] = [yield* node("a", { tls: tls() }), yield* node("b", { tls: tls() })]
    const received: Array<unknown> = []
    yield* b.attach(id("b"), ({ message }) => received.push(message))
    yield* meet({ a, b })
    expect(a.url).toMatch(/^wss:/)
    a.send(datagram("a", "b", "hello"))
    yield* until(() => received.length > 0)
    expect(received).toEqual(["hello"])
  })))

it.each(
  [
    ["without a certificate", { ca: authority.certificate }],
    ["with a certificate of another authority", withIdentity(theirs)],
  ] as const,
)("mutual TLS refuses a client %s, before any message", (_, options) =>
  run(Effect.gen(function* () {
    const a = yield* node("a", { peers, tls: tls() })
    expect(yield* Effect.flip(connect(a.url, options))).toBeInstanceOf(Error)
    yield* until(() =>
      Effect.map(counted("synod_network_refused_total", { why: "WrongProof" }), (count) => count === 1)
    )
    expect(yield* counted("synod_network_refused_total", { why: "NoUpgrade" })).toBe(0)
  })))

it("mutual TLS accepts a certificate of its authority, and still requires the secret", () =>
  run(Effect.gen(function* () {
    const a = yield* node("a", { peers, tls: tls() })
    const stranger = yield* connect(a.url, withIdentity(ours))
    stranger.say("let me in")
    expect(yield* stranger.ended).toEqual({ code: 4000, reason: "expected the Hello message of the handshake" })
  })))

it("without mutual TLS, a client needs no certificate", () =>
  run(Effect.gen(function* () {
    const a = yield* node("a", { peers, tls: tls({ mutual: false }) })
    expect((yield* connectAsB(a.url, { ca: authority.certificate })).ending).toBeUndefined()
  })))

it("a node does not talk to a peer whose certificate is from another authority", () =>
  run(Effect.gen(function* () {
    const identity = { certificate: theirs.certificate, key: Redacted.make(theirs.key) }
    const b = yield* node("b", { peers: { a: "wss://127.0.0.1:9" }, tls: tls({ ...identity, mutual: false }) })
    const a = yield* node("a", { peers: { b: b.url }, tls: tls() })
    yield* until(() => Effect.map(counted("synod_network_refused_total", { why: "WrongProof" }), (count) => count >= 2))
    expect(yield* isConnected(a, "b")).toBe(false)
  })))

const day = 24 * 60 * 60 * 1000
const inDays = (days: number) => new Date(Date.now() + days * day)
const refused = [
  ["has expired", await makeIdentity("a.test", authority, { notBeforeDate: inDays(-2), notAfterDate: inDays(-1) })],
  ["is not valid yet", await makeIdentity("a.test", authority, { notBeforeDate: inDays(1), notAfterDate: inDays(2) })],
  ["is from another authority", theirs],
] as const

it.each(refused)(
  "when a certificate %s, both nodes log whose it is and what to do",
  (_, { certificate, key }) =>
    run(Effect.gen(function* () {
      const logs: { readonly [node: string]: Array<string> } = { good: [], bad: [] }
      const identity = { certificate, key: Redacted.make(key) }
      const good = yield* loggedTo(logs.good ?? [], node("a", { peers, tls: tls() }))
      const bad = yield* loggedTo(logs.bad ?? [], node("b", { peers: { a: good.url }, tls: tls(identity) }))
      yield* loggedTo(logs.good ?? [], good.connect(id("b"), bad.url))
      const fault =
        "certificate,? (which )?has expired, is not valid yet, was revoked, was signed by another authority, " +
        "or lacks (server|client)Auth in its extended key usage: renew it"
      const says = (who: string, what: string) =>
        until(() => (logs[who] ?? []).some((line) => new RegExp(`${what}.*${fault}`).test(line)))
      yield* says("good", "not connected to b at .*: its")
      yield* says("good", "closed the connection from .*: its")
      yield* says("bad", "closed the connection from .*: the other side rejected this side's")
      yield* until(() =>
        (logs.bad ?? []).some((line) => /not connected to a .* rejected this side's certificate/.test(line))
      )
      expect(yield* isConnected(good, "b")).toBe(false)
    })),
)

it("both nodes log which usage a certificate lacks", () =>
  run(Effect.gen(function* () {
    const logs: { readonly [node: string]: Array<string> } = { good: [], bad: [] }
    const { certificate, key } = yield* Effect.promise(() =>
      makeIdentity("a.test", authority, { usages: { serverAuth: true } })
    )
    const good = yield* loggedTo(logs.good ?? [], node("a", { peers, tls: tls() }))
    const identity = { certificate, key: Redacted.make(key) }
    yield* loggedTo(logs.bad ?? [], node("b", { peers: { a: good.url }, tls: tls(identity) }))
    const says = (who: string, what: RegExp) => until(() => (logs[who] ?? []).some((line) => what.test(line)))
    yield* says("bad", /not connected to a .* lacks clientAuth in its extended key usage: issue one for serverAuth and/)
    yield* says("good", /closed the connection from .*: its certificate .* or lacks clientAuth/)
  })))

/** Two nodes with their own certificates. The second one may use another node's name. */
const pair = Effect.fnUntraced(function* (who: string, names: Tls["names"], logs: Array<string>) {
  const of = (host: string) => Effect.promise(() => makeIdentity(host, authority))
  const withNames = ({ certificate, key }: Identity) =>
    tls({ certificate, key: Redacted.make(key), ...names === undefined ? {} : { names } })
  const a = yield* loggedTo(
    logs,
    node("a", { peers: { b: "wss://127.0.0.1:9", c: "wss://127.0.0.1:9" }, tls: withNames(yield* of("a.test")) }),
  )
  const b = yield* loggedTo(logs, node(who, { peers: { a: a.url }, tls: withNames(yield* of("b.test")) }))
  return { a, b }
})

const names = (node: string) => `${node}.test`

it("with `names`, a node cannot use its certificate to pass for another", () =>
  run(Effect.gen(function* () {
    const honest = yield* pair("b", names, [])
    yield* until(() => isConnected(honest.b, "a"))
    const untied = yield* pair("c", undefined, [])
    yield* until(() => isConnected(untied.b, "a"))

    const logs: Array<string> = []
    const { a, b } = yield* pair("c", names, logs)
    const problem = `the certificate of "c" must be for c.test, but it is for DNS:b.test`
    yield* until(() => logs.some((line) => line.includes(`closed the connection from 127.0.0.1: ${problem}`)))
    yield* until(() => logs.some((line) => line.includes(`the other side closed it: ${problem}`)))
    expect(yield* isConnected(b, "a")).toBe(false)
    // The other direction fails too.
    yield* loggedTo(logs, a.connect(id("c"), b.url))
    yield* until(() => logs.some((line) => line.includes(`not connected to c at ${b.url}: ${problem}`)))
    expect(yield* isConnected(a, "c")).toBe(false)
  })))

it("nodes with optional TLS use it with each other, and also talk to nodes without it", () =>
  run(Effect.gen(function* () {
    const logs: Array<string> = []
    const optional = { tls: tls({ optional: true }) }
    const a = yield* loggedTo(logs, node("a", optional))
    const others = { b: yield* node("b", optional), c: yield* node("c") }
    for (const [name, other] of Object.entries(others)) {
      // Each side writes the other's URL by its own settings, as nodes with the same members do.
      yield* loggedTo(logs, a.connect(id(name), other.url.replace("ws:", "wss:")))
      yield* other.connect(id("a"), other === others.c ? a.url.replace("wss:", "ws:") : a.url)
      yield* until(() => isConnected(a, name))
      yield* until(() => isConnected(other, "a"))
    }
    expect(logs.filter((line) => line.includes("connected to"))).toEqual([
      expect.stringMatching(/connected to b at [^,]+ \(protocol version 1\)$/),
      expect.stringMatching(/connected to c at [^,]+ \(protocol version 1, without TLS\)$/),
    ])
  })))

it("a node that requires TLS connects to no node without it", () =>
  run(Effect.gen(function* () {
    const a = yield* node("a", { peers, tls: tls() })
    expect(yield* Effect.flip(connect(a.url.replace("wss:", "ws:")))).toBeInstanceOf(Error)
    const b = yield* node("b")
    const c = yield* node("c", { peers: { b: b.url.replace("ws:", "wss:") }, tls: tls() })
    yield* until(() => Effect.map(counted("synod_network_refused_total", { why: "NoUpgrade" }), (count) => count > 1))
    expect(yield* isConnected(c, "b")).toBe(false)
  })))

it("with TLS, the URL of a peer must begin with wss:", () =>
  run(Effect.gen(function* () {
    const error = yield* Effect.flip(node("a", { peers: { b: "ws://b:1" }, tls: tls() }))
    expect(error.message).toContain(`the URL of peer "b" is "ws://b:1"; write wss://host:port`)
  })))

const pemOf = (key: Uint8Array): Redacted.Redacted<string> =>
  Redacted.make(`-----BEGIN PRIVATE KEY-----\n${Buffer.from(key).toString("base64")}\n-----END PRIVATE KEY-----\n`)

const keyOfEd448 = generateKeyPairSync("ed448").privateKey.export({ type: "pkcs8", format: "der" })

const keyOfCurve = generateKeyPairSync("ec", { namedCurve: "P-224" }).privateKey.export({
  type: "pkcs8",
  format: "der",
})

const keyTooShort = generateKeyPairSync("rsa", { modulusLength: 1024 }).privateKey.export({
  type: "pkcs8",
  format: "der",
})

/**
 * Deno can make such keys but not write them: an RSA key with the other identifier and without parameters (RFC 4055).
 */
const keyOfRsaPss = (): Uint8Array => {
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 })
  const rest = privateKey.export({ type: "pkcs8", format: "der" }).subarray(4).toString("hex")
    .replace("300d06092a864886f70d0101010500", "300b06092a864886f70d01010a")
  return Buffer.from(`3082${(rest.length / 2).toString(16).padStart(4, "0")}${rest}`, "hex")
}

const encrypted = createPrivateKey(ours.key)
  .export({ type: "pkcs8", format: "pem", cipher: "aes-256-cbc", passphrase: "hunter2" }).toString()

const unreadable: ReadonlyArray<readonly [what: string, tls: Tls, problem: string]> = [
  [
    "text that is not a certificate",
    tls({ certificate: "none" }),
    "the certificate cannot be read: it is not PEM text: convert it",
  ],
  [
    "text that is not an authority",
    tls({ authority: "none" }),
    "the authority cannot be read: it is not PEM text: convert it",
  ],
  ["a key in place of a certificate", tls({ certificate: ours.key }), "it contains a private key, but no certificate"],
  [
    "an encrypted key",
    tls({ key: Redacted.make(encrypted) }),
    "the key cannot be read: it is encrypted: decrypt it (openssl pkey",
  ],
  [
    "the key of another certificate",
    tls({ key: Redacted.make(theirs.key) }),
    "the key does not belong to the certificate",
  ],
  [
    "an RSA-PSS key",
    tls({ key: pemOf(keyOfRsaPss()) }),
    "the key is of the kind rsa-pss 2048, which does not work with TLS here; make one that is EC (P-256, P-384, P-521), " +
    "Ed25519, or RSA with at least 2048 bits, and a certificate for it",
  ],
  ["an EC key of another curve", tls({ key: pemOf(keyOfCurve) }), "of the kind ec secp224r1, which"],
  ["an RSA key that is too short", tls({ key: pemOf(keyTooShort) }), "of the kind rsa 1024,"],
  ["an Ed448 key", tls({ key: pemOf(keyOfEd448) }), "the key is of the kind ed448, which does not work with TLS here"],
]

it.each(unreadable)("%s is refused with a clear error", (_, tls, problem) =>
  run(Effect.gen(function* () {
    const error = yield* Effect.flip(node("a", { tls }))
    expect(error).toMatchObject({ _tag: "InvalidNetwork" })
    expect(error.message).toContain(problem)
    expect(error.message).not.toContain(Redacted.value(tls.key))
  })))
