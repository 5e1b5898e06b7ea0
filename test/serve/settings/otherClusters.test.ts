/** The settings about other clusters, and what a node shows those. */
import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import { describe, expect, it } from "@effect/vitest"
import { Effect, Option, Redacted } from "effect"
import { createServer } from "node:http"
import { makeSockets } from "../../../src/serve/network/ServerNetwork.ts"
import { parse } from "../../../src/serve/settings/load.ts"
import { otherClustersOf } from "../../../src/serve/settings/otherClusters.ts"

const required = {
  node: "a",
  members: "a=127.0.0.1:7100:7200",
  secret: "s".repeat(16),
  directory: "/data",
  cluster: "paris",
}
const read = (given: object) => Effect.flatMap(parse({ ...required, ...given }), otherClustersOf)

describe("the other clusters of a node", () => {
  it.effect("have their own addresses, tokens and authorities", () =>
    Effect.gen(function* () {
      const others = yield* read({
        clusters: "tokyo=t1:7200, [::1]:7201 ; rome = r:7200",
        clusterTokens: "rome=aGk=",
        clusterAuthorities: "tokyo=tokyo.pem",
      })
      expect(others.map(({ token, ...rest }) => ({ ...rest, token: Option.map(token, Redacted.value) }))).toEqual([
        {
          key: "tokyo",
          addresses: ["t1:7200", "[::1]:7201"],
          hasTls: true,
          token: Option.none(),
          authority: Option.some("tokyo.pem"),
        },
        { key: "rome", addresses: ["r:7200"], hasTls: false, token: Option.some("aGk="), authority: Option.none() },
      ])
    }))

  it.effect("have TLS if the node has, unless their addresses say otherwise", () =>
    Effect.gen(function* () {
      const clusters = "a=a:1;b=http://b:1;c=https://c:1;d=ws://d:1;e=wss://e:1"
      const tlsOf = (more: object) => Effect.map(read({ clusters, ...more }), (all) => all.map(({ hasTls }) => hasTls))
      expect([yield* tlsOf({}), yield* tlsOf({ clientCertificate: "own.pem" })]).toEqual([
        [false, false, true, false, true],
        [true, false, true, false, true],
      ])
    }))

  it.effect.each(
    [
      [{ clusters: "t:7200" }, "entry 1 is not CLUSTER=HOST:CLIENT-PORT"],
      [{ clusters: "tokyo=t:1,rome=r:1" }, "put a semicolon between clusters"],
      [{ clusters: "tokyo=t" }, 'cluster "tokyo": "t" is not HOST:CLIENT-PORT'],
      [{ clusters: "tokyo=t:1;tokyo=u:1" }, "entry 2 is for the same cluster"],
      [{ clusters: "paris=p:1" }, "this node's own name"],
      [{ clusters: "tokyo=https://t:1,u:1" }, "https:// before all"],
      [{ clusters: "tokyo=https://me:hunter2@t:1" }, 'set "clusterTokens" instead'],
      [{ clusters: "tokyo=http://t:1", clusterAuthorities: "tokyo=t.pem" }, "it has no TLS"],
      [{ clusters: "tokyo=t:1", clusterTokens: "hunter2" }, "entry 1 is not CLUSTER=TOKEN"],
      [{ clusters: "tokyo=t:1", clusterTokens: "hunter2==" }, 'none of the clusters in the setting "clusters" (tokyo)'],
      [{ clusters: "tokyo=t:1", clusterTokens: "tokyo=hunter2\nx" }, "give it on one line"],
      [{ clusterTokens: "tokyo=hunter2" }, "which is not set"],
    ] as const,
  )("are refused with the cure, and without a secret: %j", ([given, cure]) =>
    Effect.gen(function* () {
      const { message } = yield* Effect.flip(read(given))
      expect([message, message]).toEqual([expect.stringContaining(cure), expect.not.stringContaining("hunter2")])
    }))

  it.live.each([[{}, undefined], [{ clusterTokens: "tokyo=theirs" }, "Bearer theirs"]] as const)(
    "are shown only the token that is listed for them: %j",
    ([tokens, expected]) =>
      Effect.gen(function* () {
        const shown: Array<string | undefined> = []
        const server = createServer((_, response) => response.end()).on("upgrade", ({ headers }, socket) => {
          shown.push(headers.authorization)
          socket.end("HTTP/1.1 401 Unauthorized\r\nContent-Length: 0\r\n\r\n")
        })
        yield* Effect.addFinalizer(() => Effect.sync(() => server.close()))
        yield* Effect.callback<void>((resume) => void server.listen(0, "127.0.0.1", () => resume(Effect.void)))
        const bound = server.address()
        const address = `127.0.0.1:${typeof bound === "object" && bound?.port}`
        const own = { token: "own", operatorToken: "the operator's" }
        const settings = yield* parse({ ...required, ...own, ...tokens, clusters: `tokyo=${address}` })
        const { reachOther } = yield* (yield* makeSockets).portsOf(settings)
        for (const other of yield* otherClustersOf(settings)) {
          const { connect } = (yield* reachOther(other))(address)
          const nothing = { opened: () => {}, responded: () => {}, silent: () => {} }
          yield* Effect.callback<void>((resume) => void connect({ ...nothing, lost: () => resume(Effect.void) }))
        }
        expect(shown).toEqual([expected])
      }).pipe(Effect.scoped, Effect.provide(NodeFileSystem.layer)),
  )
})
