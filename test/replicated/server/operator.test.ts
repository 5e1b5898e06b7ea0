/** What only the operator's token allows. */
import { get } from "node:http"
import { describe, expect, it } from "vitest"
import { Effect, Redacted, Result } from "effect"
import { NodeId } from "../../../src/model/NodeId.ts"
import * as Members from "../../../src/replicated/client/Members.ts"
import * as WebSocketClient from "../../../src/replicated/client/mod.ts"
import * as Transaction from "../../../src/replicated/client/transactions/Transaction.ts"
import { Guesses, onClient, onOperator } from "../../../src/replicated/server/admission.ts"
import { type Options, settle } from "../../../src/replicated/server/settings.ts"
import { run } from "../../network/websocket/nodes.ts"
import { loggedTo } from "../../support/loggedTo.ts"
import { FakeCluster } from "../client/FakeCluster.ts"
import { serve } from "./fixture.ts"
import { HandClock } from "./HandClock.ts"

const a = NodeId.make("a")
const [plain, operator] = ["correct horse battery staple", "the keys to the whole house"]
const [token, operatorToken] = [Redacted.make(plain), Redacted.make(`${operator}\n`)]
const reserved = { operatorPaths: ["/v1/backup"], routes: () => Promise.resolve(new Response("data")) }
const listen = { hostname: "127.0.0.1", port: 0 }

/** Sends the path as it is. `fetch` would normalize it. */
const statusOf = (url: string, path: string, shown: string | undefined) =>
  Effect.callback<number | undefined>((resume) => {
    const { hostname, port } = new URL(url)
    const headers = shown === undefined ? {} : { authorization: `Bearer ${shown}` }
    get({ hostname, port, path, headers, agent: false }, (answer) => resume(Effect.succeed(answer.resume().statusCode)))
  })

describe("a node", () => {
  it.each<readonly [string, Partial<Options>, string | undefined, boolean]>([
    ["with both tokens, the operator", { token, operatorToken }, operator, true],
    ["with both tokens, a client", { token, operatorToken }, plain, false],
    ["with only the operator's token, the operator", { operatorToken }, operator, true],
    ["with only the operator's token, a client without one", { operatorToken }, undefined, false],
    ["with only the operator's token, a client with another", { operatorToken }, plain, false],
    ["without the operator's token, a client", { token }, plain, true],
    ["without any token, a client", {}, undefined, true],
  ])(
    "%s: serves it, and decides whether it may operate",
    (_, tokens, shown, mayOperate) =>
      run(Effect.gen(function* () {
        const cluster = yield* FakeCluster.make("a")
        const url = yield* serve(cluster, a, { ...reserved, ...tokens })
        expect(yield* statusOf(url, "/v1/kv", shown)).toBe(200)
        expect(yield* statusOf(url, "/v1/backup", shown)).toBe(mayOperate ? 200 : 403)
        const client = WebSocketClient.layer({ urls: [url], timeout: "1 hour", token: Redacted.make(shown ?? "") })
        // The scripted replica answers both with a number, which the client rejects.
        const change = Members.advance({ _tag: "Protocol", protocol: "raft" })
        const { message } = yield* Effect.provide(
          Effect.andThen(Effect.flip(Members.list), Effect.flip(change)),
          client,
        )
        const ending = yield* Effect.provide(Effect.result(Transaction.end("x.1", "aborted")), client)
        const reached = cluster.asked.flatMap((request) => request._tag === "Query" ? [request.procedure] : [])
        expect(reached).toEqual(mayOperate ? ["List", "Advance", "End"] : ["List"])
        expect(/^the change is refused: .*"operatorToken"/.test(message)).toBe(!mayOperate)
        expect(Result.isFailure(ending) && ending.failure.message.includes('"operatorToken"')).toBe(!mayOperate)
      })),
  )

  it("reserves a path for the operator in every spelling", () =>
    run(Effect.gen(function* () {
      const url = yield* serve(yield* FakeCluster.make("a"), a, { ...reserved, token, operatorToken })
      const paths = ["/v1/backup?a", "/v1/%62ackup", "/v1/kv/../backup", "/v1/kv/%2e%2e/backup", "//v1//backup/"]
      for (const path of [...paths, "/V1/Backup", "/v1\\backup", "http://localhost/v1/backup"]) {
        expect([path, yield* statusOf(url, path, plain)]).toEqual([path, 403])
      }
    })))

  it("refuses an operator's token that is the clients' token, and warns of a short one", () =>
    run(Effect.gen(function* () {
      const same = yield* Effect.flip(settle({ node: a, listen, token, operatorToken: Redacted.make(` ${plain}\n`) }))
      expect(same.message).toContain('"operatorToken" is the same as "token"')
      const logged: Array<string> = []
      yield* loggedTo(logged, serve(yield* FakeCluster.make("a"), a, { operatorToken: Redacted.make("hunter2") }))
      expect(logged).toEqual([expect.stringContaining("the operatorToken has fewer than 16 characters")])
    })))
})

it.each([["with", { token }, onClient], ["without", {}, onOperator]] as const)(
  "%s a token for clients, a client can guess the operator's only 42 times at once",
  (_, tokens, check) => {
    const settings = Effect.runSync(settle({ node: a, listen, operatorToken, ...tokens }))
    const clock = new HandClock()
    const guesses = new Guesses(clock.nowMs, clock.after)
    const show = (shown: string) => {
      const verdict = check({ address: "x", authorization: `Bearer ${shown}` }, settings, guesses)
      if (verdict?.isGuess === true) guesses.wrong("x", () => {})
      return verdict?.status ?? 200
    }
    guesses.right("x")
    for (let guess = 0; guess < 42; guess++) show(`guess ${guess}`)
    expect(show(operator)).not.toBe(200)
    clock.pass(1000)
    expect(show(operator)).toBe(200)
  },
)
