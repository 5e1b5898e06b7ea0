import { expect, it } from "@effect/vitest"
import { Duration, Effect, Exit, Layer, Scope } from "effect"
import { NodeId } from "../../../src/model/NodeId.ts"
import { Network } from "../../../src/network/mod.ts"
import { ReplicatedLog } from "../../../src/protocols/mod.ts"
import * as MultiPaxos from "../../../src/protocols/multipaxos/mod.ts"
import * as PrimaryBackup from "../../../src/protocols/primary-backup/mod.ts"
import * as WebSocketClient from "../../../src/replicated/client/mod.ts"
import { Replica, type ReplicatedService } from "../../../src/replicated/mod.ts"
import * as ReplicaServer from "../../../src/replicated/server/ReplicaServer.ts"
import { ViewService } from "../../../src/services/view/mod.ts"
import { Storage } from "../../../src/storage/mod.ts"
import { SqliteStorage } from "../../../src/storage/sqlite/mod.ts"
import { Cluster } from "../../../src/testing/simulation/mod.ts"
import { temporaryDirectory } from "../../cli/program.ts"
import { meet, node, run, until } from "../../network/websocket/nodes.ts"
import { loggedTo } from "../../support/loggedTo.ts"
import { live } from "../../support/seeds.ts"
import { a, b, c, link, List, members, onView, settle } from "./group.ts"

const inMemory = () => Layer.merge(Network.layerMemory(), Storage.layerMemory())

const refusals: ReadonlyArray<readonly [Partial<PrimaryBackup.Options>, string]> = [
  [{ backups: 3 }, "backups is 3; make it a whole number from 0 to 2, or add members"],
  [{ missedPings: 0 }, "missedPings is 0; make it a whole number from 1 to 100"],
  [{ pingInterval: 0 }, "pingInterval is 0 ms; give a finite time above 0"],
  [{ members: [a, NodeId.make("view-service")] }, 'the name "view-service" is reserved'],
  [{ members: [] }, "the list is empty"],
]

for (const [changed, problem] of refusals) {
  it.effect(`PrimaryBackup refuses options: ${problem}`, () =>
    Effect.gen(function* () {
      const layer = Layer.provide(PrimaryBackup.layerPaxos({ id: a, members, ...changed }), inMemory())
      expect((yield* Effect.flip(Layer.build(layer))).message).toContain(problem)
    }))
}

it.effect("a server says why its pings fail, once in ten seconds", () =>
  Effect.gen(function* () {
    const lines: Array<string> = []
    const source = Layer.succeed(PrimaryBackup.ViewSource, { ping: () => Effect.fail(new Error("no route")) })
    const layer = Layer.provide(PrimaryBackup.layer({ id: a, members }), [source, inMemory()])
    yield* live(loggedTo(lines, Effect.provide(Effect.sleep("15 seconds"), layer)), 1)
    expect(lines).toEqual(Array(2).fill("Warn: a cannot ping the view service: no route"))
  }))

const startLog = Effect.fnUntraced(function* (ackEarly: boolean) {
  const layer = (id: NodeId) => PrimaryBackup.layerPaxos({ id, members, ackEarly })
  const cluster = yield* Effect.tap(Cluster.make({ nodes: members, layer, links: link }), settle)
  return {
    ...cluster,
    propose: (at: NodeId) => cluster.on(at)(Effect.flatMap(ReplicatedLog, (log) => log.propose(at))),
  }
})

it.effect("a write that waits for a dead backup completes in the next view", () =>
  live(
    Effect.gen(function* () {
      const { crash, propose } = yield* startLog(false)
      yield* crash(c)
      const [time, { slot }] = yield* Effect.timed(propose(a))
      expect(slot).toBe(0)
      expect(Duration.toMillis(time)).toBeGreaterThan(400)
    }),
    1,
  ))

it.effect("with ackEarly a write waits for no backup, and a fail-over gives its slot to another", () =>
  live(
    Effect.gen(function* () {
      const { partition, propose } = yield* startLog(true)
      yield* partition([[a], [b, c]])
      const lost = yield* propose(a)
      yield* settle
      expect(yield* propose(b)).toEqual(lost)
    }),
    1,
  ))

it.effect("a replicated service refuses a log with ackEarly", () =>
  Effect.gen(function* () {
    const log = Layer.provide(PrimaryBackup.layerPaxos({ id: a, members, ackEarly: true }), inMemory())
    const error = yield* Effect.flip(Layer.build(Layer.provide(Replica.layer({ id: a, services: [List] }), log)))
    expect(error).toMatchObject({ _tag: "InvalidReplica", message: expect.stringContaining("without ackEarly") })
  }))

it.effect("a server logs a change of primary", () =>
  Effect.gen(function* () {
    const lines: Array<string> = []
    yield* live(loggedTo(lines, Effect.flatMap(startLog(false), ({ crash }) => Effect.andThen(crash(a), settle))), 1)
    expect(lines).toContainEqual(expect.stringMatching(/^Info: primary-backup at c: [bc] has taken over as primary$/))
  }))

it.effect("the protocol as a value refuses a member that has lost its disk", () =>
  Effect.gen(function* () {
    const layer = Layer.provide(PrimaryBackup.primaryBackup.layer({ id: a, members, rejoin: true }), inMemory())
    expect((yield* Effect.flip(Layer.build(layer))).message).toContain("cannot take back")
  }))

/** Serves a replica on loopback, until `stop`. */
const serve = Effect.fnUntraced(
  function* (id: NodeId, service: ReplicatedService.Any, log: Layer.Layer<ReplicatedLog, unknown>) {
    const scope = yield* Scope.fork(yield* Effect.scope)
    const own = yield* Layer.buildWithScope(Layer.provide(Replica.layer({ id, services: [service] }), log), scope)
    const listening = ReplicaServer.make({ node: id, listen: { hostname: "127.0.0.1", port: 0 } })
    const { url } = yield* Scope.provide(Effect.provide(listening, own), scope)
    return { id, url, stop: Scope.close(scope, Exit.void) }
  },
)

for (const views of ["a view service", "Paxos"]) {
  it(`a replicated service fails over on WebSockets and SQLite, with views by ${views}`, () =>
    run(Effect.gen(function* () {
      const id = NodeId.make("views")
      const service = yield* serve(id, ViewService, Layer.provide(MultiPaxos.layer({ id, members: [id] }), inMemory()))
      const networks = { a: yield* node("a"), b: yield* node("b"), c: yield* node("c") }
      yield* meet(networks)
      let view = PrimaryBackup.View.none
      const servers = yield* Effect.forEach(Object.entries(networks), ([name, network]) => {
        const options = { id: NodeId.make(name), members }
        const log = views === "Paxos" ? PrimaryBackup.layerPaxos(options) : PrimaryBackup.layer(options).pipe(
          Layer.provide(ViewService.layer("list")),
          Layer.provide(WebSocketClient.layer({ urls: [service.url] })),
        )
        const around = Layer.mergeAll(
          Layer.succeed(Network, network),
          SqliteStorage.layer({
            directory: `${temporaryDirectory()}/disk`,
            cluster: "list",
            node: options.id,
            start: "new",
          }),
          onView((begun) => view = begun),
        )
        return serve(options.id, List, Layer.provide(log, around))
      })
      const client = yield* Layer.build(WebSocketClient.layer({ urls: servers.map(({ url }) => url) }))
      const list = yield* Effect.provide(List.client, client)
      yield* until(() => view.backups.length === 2)
      yield* list.Append({ line: "x" })
      const old = view.primary?.node
      for (const { id, stop } of servers) if (id === old) yield* stop
      yield* list.Append({ line: "y" })
      expect(yield* list.Read()).toEqual(["x", "y"])
      expect(view.primary?.node).not.toBe(old)
    })))
}
