/** The middleware against an issuer on loopback. Its clock is the test's. */
import { expect, it } from "@effect/vitest"
import { Oidc } from "@synod/synod/oidc"
import { Cause, Clock, Context, Deferred, Effect, Exit, Fiber, Layer, References } from "effect"
import { Headers } from "effect/http"
import { TestClock } from "effect/testing"
import { type KeySet, NoKeys } from "../../src/oidc/download.ts"
import { makeKeys } from "../../src/oidc/Keys.ts"
import { Undecided, ValidUntil } from "../../src/replicated/machine/service/admitting.ts"
import { type Issuer, SigningKey, startIssuer, unsigned } from "./Issuer.ts"

const quietly = Effect.provideService(References.MinimumLogLevel, "None")

const setUp = Effect.fnUntraced(function* (prepare: (issuer: Issuer) => unknown = () => {}, claims?: Array<string>) {
  yield* TestClock.setTime(1_800_000_000_000)
  const issuer = yield* startIssuer
  prepare(issuer)
  const layer = Oidc.layer({ issuer: issuer.url, audience: ["lists", "other"], claims })
  const auth = Context.get(yield* quietly(Layer.build(layer)), Oidc.Auth)
  const handler = Effect.zipWith(Oidc.User, ValidUntil, (user, untilMs) => ({ user, untilMs }))
  /** What the handler sees, or why it has not run. */
  const send = (authorization?: string) =>
    auth(handler as never, { headers: Headers.fromInput({ authorization }) } as never).pipe(
      Effect.scoped,
      Effect.exit,
      Effect.map((exit): unknown => Exit.isSuccess(exit) ? exit.value : Cause.squash(exit.cause)),
    )
  const show = (changes: object = {}, key = issuer.keys[0]!) =>
    Effect.flatMap(
      Clock.currentTimeMillis,
      (nowMs) => send(`Bearer ${key.sign({ ...issuer.claims(nowMs), ...changes })}`),
    )
  return { issuer, send, show }
})

const asAnn = { user: { id: "ann" } }
const invalid = (words: string) => ({
  _tag: "Unauthenticated",
  code: "Invalid",
  problem: expect.stringContaining(words),
})

it.effect("a valid token gives its user, with only the claims that were asked for, until it expires", () =>
  Effect.gen(function* () {
    const { issuer, show } = yield* setUp((issuer) => issuer.keys = [new SigningKey("rsa", "RS256")], ["org", "roles"])
    expect(yield* show({ name: "Ann", roles: ["admin"], email: "ann@example.com", aud: ["x", "lists"] })).toEqual({
      user: { id: "ann", name: "Ann", claims: { roles: ["admin"] } },
      untilMs: 1_800_000_065_000,
    })
    expect(yield* show({ jti: "2" })).toEqual({ ...asAnn, untilMs: 1_800_000_065_000 })
    expect(issuer.asked).toEqual(["/.well-known/openid-configuration", "/keys"])
  }))

it.effect("tokens that are missing, unsigned, forged, incomplete or for others are refused, each with its reason", () =>
  Effect.gen(function* () {
    const { issuer, send, show } = yield* setUp()
    const claims = issuer.claims(yield* Clock.currentTimeMillis)
    const cases = [
      [send(), { code: "NoToken" }],
      [send("Basic YW5uOnB3"), { code: "NoToken" }],
      [send("Bearer nonsense"), invalid("no JSON Web Token")],
      [send(`Bearer ${"a".repeat(9000)}`), invalid("longer than")],
      [send(`Bearer ${unsigned(claims)}`), invalid("not signed")],
      [send(`Bearer ${unsigned(claims, "HS256", "c2ln")}`), invalid("not signed")],
      [send(Oidc.as("ann").headers.authorization), invalid("not from the issuer")],
      [show({}, new SigningKey("first")), invalid("no key of its issuer confirms")],
      [show({ aud: "mail" }), invalid("not for the audience")],
      [show({ aud: undefined }), invalid("not for the audience")],
      [show({ iss: "https://other.example/" }), invalid("not from the issuer")],
      [show({ exp: undefined }), invalid('"exp"')],
      [show({ exp: 1e300 }), invalid('"exp"')],
      [show({ sub: "" }), invalid('"sub"')],
      [show({ nbf: 1_800_000_030 }), invalid("not valid yet")],
      [show({ exp: 1_799_999_990 }), { code: "Expired" }],
    ] as const
    for (const [request, refusal] of cases) expect(yield* request).toMatchObject(refusal)
  }))

it.effect("a token that has been verified still expires", () =>
  Effect.gen(function* () {
    const { show } = yield* setUp()
    const token = { iat: 1_800_000_000, exp: 1_800_000_060 }
    expect(yield* show(token)).toMatchObject(asAnn)
    yield* TestClock.adjust("65 seconds")
    expect(yield* show(token)).toMatchObject({ code: "Expired" })
  }))

it.effect.each(["second", undefined])(
  "a rotated key with the id %s is found, and the old one is refused from then on",
  (kid) =>
    Effect.gen(function* () {
      const old = new SigningKey(kid && "first")
      const { issuer, send, show } = yield* setUp((issuer) => issuer.keys = [old])
      const ofOld = send(`Bearer ${old.sign(issuer.claims(yield* Clock.currentTimeMillis))}`)
      expect(yield* ofOld).toMatchObject(asAnn)
      yield* TestClock.adjust("2 seconds")
      issuer.keys = [new SigningKey(kid), new SigningKey(kid && "third")]
      expect(yield* show({}, issuer.keys[1])).toMatchObject(asAnn)
      yield* TestClock.adjust("2 seconds")
      expect(yield* ofOld).toMatchObject(invalid("no key of its issuer confirms"))
    }),
)

it.effect("requests with a token that is new to the node go on in their order", () =>
  Effect.gen(function* () {
    const { show } = yield* setUp()
    yield* show()
    for (let round = 0; round < 10; round++) {
      const [request, order] = [show({ round }), new Array<number>()]
      const sent = Array.from({ length: 20 }, (_, at) => at)
      yield* Effect.forEach(sent, (at) => Effect.map(request, () => order.push(at)), { concurrency: "unbounded" })
      expect(order).toEqual(sent)
    }
  }))

it.effect("a new key with the id of the last is found", () =>
  Effect.gen(function* () {
    const { issuer, show } = yield* setUp((issuer) => issuer.keys = [new SigningKey("only")])
    expect(yield* show()).toMatchObject(asAnn)
    yield* TestClock.adjust("2 seconds")
    issuer.keys = [new SigningKey("only")]
    expect(yield* show({}, issuer.keys[0])).toMatchObject(asAnn)
  }))

const faults: ReadonlyArray<readonly [words: string, prepare: (issuer: Issuer) => unknown]> = [
  ["status 503", (issuer) => issuer.misbehave = (response) => response.writeHead(503).end("down")],
  ["no redirect", (issuer) => issuer.misbehave = (response) => response.writeHead(302, { location: "/else" }).end()],
  ["longer than", (issuer) => issuer.misbehave = (response) => response.end(" ".repeat(300_000))],
  ["not the JSON", (issuer) => issuer.misbehave = (response) => response.end("<html>")],
  ["not the JSON", (issuer) => issuer.misbehave = (response) => response.end('{"keys":[]}')],
  ["must be exactly that", (issuer) => issuer.configuration = { issuer: issuer.url.slice(0, -1) }],
  ["no https:", (issuer) => issuer.configuration = { jwks_uri: "data:application/json,{}" }],
]

it.effect.each(faults)(
  "an issuer's fault is not blamed on the token: %s",
  ([words, prepare]) =>
    Effect.gen(function* () {
      const { issuer, show } = yield* setUp(prepare)
      const outcome = yield* show()
      expect(outcome).toBeInstanceOf(Undecided)
      expect(String(outcome)).toContain(words)
      expect(issuer.asked).not.toContain("/else")
      issuer.configuration = {}
      issuer.misbehave = undefined
      yield* TestClock.adjust("2 seconds")
      expect(yield* show()).toMatchObject(asAnn)
    }),
)

it.effect("a download that hangs is given up", () =>
  Effect.gen(function* () {
    const [asked, closed] = [yield* Deferred.make<void>(), yield* Deferred.make<void>()]
    const { show } = yield* setUp((issuer) =>
      issuer.misbehave = (response) => {
        response.on("close", () => Deferred.doneUnsafe(closed, Effect.void)).write("{")
        Deferred.doneUnsafe(asked, Effect.void)
      }
    )
    const request = yield* Effect.forkChild(show(), { startImmediately: true })
    yield* Effect.andThen(Deferred.await(asked), TestClock.adjust("5 seconds"))
    expect(String(yield* Fiber.join(request))).toContain("has not answered")
    yield* Deferred.await(closed)
  }))

/** Keys whose downloads are numbered, and take no time. */
const numberedKeys = Effect.gen(function* () {
  const issuer = { downloads: 0, isDown: false }
  const download = Effect.suspend(() => {
    const number: unknown = ++issuer.downloads
    return issuer.isDown ? new NoKeys({ problem: "down" }) : Effect.succeed(number as KeySet)
  })
  return { issuer, keys: yield* quietly(makeKeys(download)) }
})

it.effect("a flood of unknown keys causes one download every two seconds", () =>
  Effect.gen(function* () {
    const { issuer, keys } = yield* numberedKeys
    for (let request = 0; request < 100; request++) {
      yield* Effect.andThen(Effect.forkChild(keys.next), TestClock.adjust(100))
    }
    expect(issuer.downloads).toBe(6)
  }))

it.effect("no request waits out the pause after a failed download", () =>
  Effect.gen(function* () {
    const { issuer, keys } = yield* numberedKeys
    yield* TestClock.adjust("2 seconds")
    issuer.isDown = true
    yield* Effect.flip(keys.next)
    const request = yield* Effect.forkChild(Effect.flip(keys.next), { startImmediately: true })
    yield* TestClock.adjust(1)
    expect(request.pollUnsafe()?._tag).toBe("Success")
  }))

it.effect("old keys are renewed in the background, and outlast an outage of up to an hour", () =>
  Effect.gen(function* () {
    const { issuer, keys } = yield* numberedKeys
    const after = (minutes: number) => Effect.andThen(TestClock.adjust(minutes * 60_000), keys.current)
    expect([yield* after(9), yield* after(2), yield* after(1)]).toEqual([1, 1, 2])
    issuer.isDown = true
    expect(yield* after(58)).toBe(2)
    expect(yield* Effect.flip(after(2))).toEqual(new NoKeys({ problem: "down" }))
  }))

it.effect.each(
  [
    [{ issuer: undefined, audience: "lists" }, '"issuer" is not set'],
    [{ issuer: "", audience: "lists" }, '"issuer" is not set'],
    [{ issuer: "example.invalid", audience: "lists" }, "must be an https: URL"],
    [{ issuer: "http://example.invalid", audience: "lists" }, "must be an https: URL"],
    [{ issuer: "https://example.invalid", audience: undefined }, '"audience" is not set'],
    [{ issuer: "https://example.invalid", audience: [] }, '"audience" is not set'],
  ] as const,
)(
  "a node does not start with %j",
  ([options, words]) =>
    Effect.map(Effect.flip(Layer.build(Oidc.layer(options))), ({ message }) => expect(message).toContain(words)),
)

it("a claim that changes with each token cannot be provided", () => {
  expect(() => Oidc.layer({ issuer: undefined, audience: undefined, claims: ["exp"] })).toThrow(
    "changes with each token",
  )
})
