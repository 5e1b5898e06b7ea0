/** Clusters behind a real nginx, with the configuration from the manual. */
import { expect, it } from "@effect/vitest"
import { Effect, Exit, Layer, References, Schema, Scope, Stream } from "effect"
import { KeyValue, LockServer, ProcessGroup, Transaction, WebSocketClient } from "../../../src/mod.ts"
import type { Server } from "../../../src/serve/mod.ts"
import { freePorts, synod, temporaryDirectory } from "../../cli/program.ts"
import { bundle } from "../../support/bundle.ts"
import { useBrowser } from "../../trace/browser.ts"
import { deployed } from "../fixture.ts"
import { Everybody, Guestbook } from "./guestbook.ts"
import { eventually, nginx, urlAt } from "./nginx.ts"

const open = useBrowser()
const token = "correct horse battery staple"
const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" }
const names = ["a", "b", "c"]
const timeout = "60 seconds"

/** Runs three nodes in this process. */
const cluster = Effect.fnUntraced(function* (port: number, more: Server.Settings) {
  const [directory, scope] = [temporaryDirectory(), yield* Effect.scope]
  const portOf = (node: string) => port + 100 + names.indexOf(node)
  const members = names.map((node) => `${node}=127.0.0.1:${portOf(node) - 100}:${portOf(node)}`).join()
  const services = [Guestbook.provide(Layer.succeed(Everybody, (handler) => handler))]
  const scopes = new Map<string, Scope.Closeable>()
  const start = Effect.fnUntraced(function* (node: string) {
    const [disk, own] = [scopes.has(node) ? "existing" : "new", yield* Scope.fork(scope)]
    scopes.set(node, own)
    const settings = {
      node,
      members,
      disk,
      secret: `${token} of the nodes`,
      directory: `${directory}/${node}`,
      ...more,
    }
    yield* Layer.buildWithScope(deployed(settings, { services }), own)
  }, Effect.provideService(References.MinimumLogLevel, "None"))
  yield* Effect.forEach(names, start)
  const ask = (node: string, path: string) => fetch(`http://127.0.0.1:${portOf(node)}${path}`, { headers })
  for (const node of names) yield* eventually(async () => (await ask(node, "/ready?vote")).text(), "ready\n")
  const { leader } = Object(yield* Effect.promise(async () => (await ask("a", "/v1/members")).json()))
  return {
    leader: String(leader),
    all: names.map(portOf),
    followers: names.filter((node) => node !== leader).map(portOf),
    start,
    stop: (node: string) => Scope.close(scopes.get(node) ?? expect.unreachable(), Exit.void),
  }
})

/** A client that cannot reach the nodes' own addresses. */
const clientAt = (port: number) =>
  Layer.build(WebSocketClient.layer({ urls: [urlAt(port)], token, timeout, transportTo: () => undefined }))

const Chat = ProcessGroup.make("chat", { message: Schema.String })

it.live("programs and commands do everything by addresses that lead to followers, across a change of leader", () =>
  Effect.gen(function* () {
    const [one, two] = [freePorts(), freePorts()]
    const beside = (other: string, port: number) => ({
      token,
      clusters: `${other}=${urlAt(port + 5)}`,
      clusterTokens: `${other}=${token}`,
    })
    const paris = yield* cluster(one, { cluster: "paris", ...beside("tokyo", two) })
    const tokyo = yield* cluster(two, { cluster: "tokyo", ...beside("paris", one) })
    const directory = yield* nginx(one + 5, paris.followers)
    yield* nginx(two + 5, tokyo.followers.slice(1))

    const run = (...args: ReadonlyArray<string>) =>
      Effect.promise(() => synod(...args, "--nodes", urlAt(one + 5), "--token", token))
    expect(yield* run("kv", "put", "a//b c", "green")).toMatchObject({ code: 0 })
    const read = async () => (await fetch(`${urlAt(one + 5)}v1/kv/a%2F%2Fb%20c`, { headers })).json()
    expect(yield* Effect.promise(read)).toMatchObject({ value: "green" })
    expect((yield* run("snapshot")).out.match(/^\w(?= has a snapshot)/gm)?.sort()).toEqual(names)
    const status = yield* run("status")
    expect(status.out.match(/(?<=^\| )\w(?= .* to \d+, )/gm)?.sort()).toEqual(names)
    expect(yield* run("backup", `${directory}/backup`)).toMatchObject({ code: 0 })

    const there = yield* Effect.provide(KeyValue.client, yield* clientAt(two + 5))
    yield* Effect.gen(function* () {
      const [here, member] = [yield* KeyValue.client, yield* Chat.join({ name: "Ada" })]
      const work = (key: string) =>
        LockServer.withLock("lock", { timeToLive: timeout })(() =>
          Effect.andThen(
            Transaction.run(Effect.forEach([here, there], (kv) => kv.Put({ key, value: key }))),
            member.send(key),
          )
        )
      yield* Effect.all([work("before"), paris.stop(paris.leader), tokyo.stop(tokyo.leader), work("after")])
      for (const node of names) {
        for (const path of ["health?", "ready?vote&"]) {
          const probe = async () => (await fetch(`${urlAt(one + 5)}${path}node=${node}`)).status
          yield* eventually(probe, node === paris.leader ? 502 : 200)
        }
      }
      expect(yield* there.Get({ key: "after" })).toMatchObject({ value: "after" })
      const changes = yield* Stream.runCollect(Stream.take(KeyValue.watch({ from: 0 }), 3))
      expect(JSON.stringify(changes)).toMatch(/green.*before.*after/)
      const deliveries = member.events.pipe(Stream.filter(({ _tag }) => _tag === "Delivery"), Stream.take(2))
      expect(yield* Stream.runCollect(deliveries)).toMatchObject([{ message: "before" }, { message: "after" }])
    }).pipe(
      Effect.scoped,
      Effect.provide(ProcessGroup.layer({ timeToLive: timeout })),
      Effect.provide(yield* clientAt(one + 5)),
    )
  }))

it.live("a page calls through a follower, as a guest or with the token, and learns of a proxy that drops the upgrade", () =>
  Effect.gen(function* () {
    const port = freePorts()
    const origin = `http://127.0.0.1:${port + 5}`
    const { all, followers, leader, stop } = yield* cluster(port, {
      token,
      allowOrigin: origin,
      trustedProxies: "127.0.0.1",
    })
    const directory = yield* nginx(port + 5, followers.slice(1))
    yield* nginx(port + 6, all, /proxy_set_header Upgrade.*/)
    yield* Effect.promise(() => bundle("test/serve/network/guestbook.ts", `${directory}/page.js`))
    const { page } = yield* Effect.promise(() => open(new URL(origin)))
    const sign = (name: string, options: WebSocketClient.Options) => () =>
      page.evaluate(`import("/page.js").then((it) => (window.${name} ??= it.signer(${JSON.stringify(options)}))())`)
    const options = { urls: [urlAt(port + 5)], timeout } as const
    const both = Effect.forEach([sign("guest", options), sign("holder", { ...options, token })], Effect.promise)
    expect(yield* both).toEqual([1, 2])
    yield* stop(leader)
    expect(yield* both).toEqual([3, 4])
    const stranded = sign("stranded", { urls: [urlAt(port + 6)], timeout: "500 millis" })
    yield* eventually(stranded, expect.stringContaining("a proxy must forward the header Upgrade"))
  }))

it.live("the API's document, its page and the console work below the path, and an EventSource misses nothing while all nodes are down", () =>
  Effect.gen(function* () {
    const port = freePorts()
    const { all, start, stop } = yield* cluster(port, {})
    yield* nginx(port + 5, all)
    const url = urlAt(port + 5)
    yield* nginx(port + 6, all.slice(2), /proxy_set_header.*/g)
    const own = `http://127.0.0.1:${all[0]}`
    for (const [at, server] of [[url, url.slice(0, -1)], [urlAt(port + 6), "."], [`${own}/`, own]]) {
      const document = yield* Effect.promise(async () => (await fetch(`${at}openapi.json`)).json())
      expect(document).toHaveProperty("servers", [{ url: server }])
    }
    const { page } = yield* Effect.promise(() => open(new URL(`${url}docs`)))
    yield* Effect.promise(async () => {
      await page.getByRole("link", { name: "Read a key" }).first().click()
      await page.getByRole("button", { name: "(get /v1/kv/{key})" }).click()
      const answer = page.waitForResponse(/kv\/example$/)
      await page.getByRole("button", { name: /^Send Request/ }).click()
      expect([(await answer).url(), (await answer).status()]).toEqual([`${url}v1/kv/example`, 200])
      await page.evaluate(`
        var [seen, errors, source] = [[], 0, new EventSource("v1/watch?key=k&revision=1")]
        source.addEventListener("changes", ({ data }) => seen.push(data.match(/before|after/g).pop()))
        source.addEventListener("error", () => errors++)`)
    })
    const put = (value: string) =>
      Effect.promise(() => fetch(`${url}v1/kv/k`, { method: "PUT", headers, body: JSON.stringify({ value }) }))
    yield* put("before")
    yield* eventually(() => page.evaluate("seen"), ["before"])
    const { page: admin } = yield* Effect.promise(() => open(new URL(`${url}console#table=KeyValue.entries`)))
    yield* eventually(() => admin.innerText("#rows"), expect.stringContaining("before"))
    const remove = `fetch("v1/tables/KeyValue.entries/row?key=k", { method: "DELETE" }).then((it) => it.json())`
    expect(yield* Effect.promise(() => admin.evaluate(remove))).toMatchObject({ error: { reason: "Protected" } })
    yield* Effect.promise(() => admin.close())
    yield* Effect.forEach(names, stop)
    yield* Effect.promise(() => page.evaluate("errors = 0"))
    yield* eventually(() => page.evaluate("errors >= 2"), true)
    yield* Effect.forEach(names, start)
    yield* put("after")
    yield* eventually(() => page.evaluate("seen"), ["before", "after"])
  }))
