/**
 * The tests of every log, in virtual time. In real time a busy machine may drop a backup, and then the group rightly
 * survives less than these tests ask.
 */
import { Deferred, Effect, Layer, Option } from "effect"
import { expect, it } from "vitest"
import { Address, NodeId } from "../../../src/model/mod.ts"
import { Network } from "../../../src/network/mod.ts"
import { ReplicatedLog } from "../../../src/protocols/mod.ts"
import * as PrimaryBackup from "../../../src/protocols/primary-backup/mod.ts"
import { Replica, type ReplicaService, ReplicatedClient } from "../../../src/replicated/mod.ts"
import { ViewService } from "../../../src/services/view/mod.ts"
import type { Storage } from "../../../src/storage/mod.ts"
import { viewsOver } from "../../../src/testing/builtin/primaryBackup.ts"
import { inMemory, LogConformance, type Member, type Subject } from "../../../src/testing/conformance/mod.ts"
import { onView } from "./group.ts"

const pingInterval = 20

/** The tests expect a group to survive a failure as soon as it has a leader. So it shows none until it has its backups. */
const formed = (
  layer: (member: Member) => Layer.Layer<ReplicatedLog, unknown, Network | Storage>,
  setUp: Subject["setUp"] = Effect.void,
): Subject => {
  let isFormed = false
  return {
    setUp: Effect.tap(setUp, Effect.sync(() => isFormed = false)),
    make: Effect.fnUntraced(function* (member) {
      const watch = onView(({ backups }) => isFormed ||= backups.length === member.members.length - 1)
      const log = yield* Effect.provide(ReplicatedLog, yield* Layer.build(Layer.provide(layer(member), watch)))
      return { ...log, leader: Effect.map(log.leader, Option.filter(() => isFormed)) }
    }),
  }
}

/** A datagram goes ahead of each ping, so a node that the tests isolate does not reach the view service either. */
const withViewService = (): Subject => {
  const id = NodeId.NodeId.make("views")
  const replicas: Record<string, ReplicaService> = {}
  const arrivals = new Map<string, Deferred.Deferred<void>>()
  const setUp = Effect.gen(function* () {
    const service = Layer.provide(Replica.layer({ id, services: [ViewService] }), ReplicatedLog.layerMemory(id))
    replicas[id] = yield* Effect.provide(Replica, yield* Layer.build(service))
    yield* (yield* Network).attach(id, ({ from }) => {
      const arrival = arrivals.get(from.node)
      if (arrival !== undefined) Deferred.doneUnsafe(arrival, Effect.void)
    })
  })
  const layer = (member: Member) =>
    Layer.unwrap(Effect.map(Network, ({ send }) => {
      const probe = Effect.flatMap(Deferred.make<void>(), (arrival) => {
        arrivals.set(member.id, arrival)
        send({ from: Address.make(member.id, "Probe"), to: Address.make(id, "Probe"), message: null })
        return Effect.timeout(Deferred.await(arrival), pingInterval - 1)
      })
      return PrimaryBackup.layer({ ...member, pingInterval }).pipe(
        Layer.provide(viewsOver("group", (what) => what === "ping" ? probe : Effect.void)),
        Layer.provide(ReplicatedClient.layerMemory(replicas)),
      )
    }))
  return formed(layer, setUp)
}

const subjects = {
  "a view service": withViewService(),
  "Paxos": formed((member) => PrimaryBackup.layerPaxos({ ...member, pingInterval })),
  "Paxos, as a protocol value": PrimaryBackup.primaryBackup,
}

for (const [views, subject] of Object.entries(subjects)) {
  for (const { name, run } of LogConformance.tests(subject, [inMemory()])) {
    it(`primary/backup with views by ${views}: ${name}`, () => expect(run()).resolves.toBeUndefined())
  }
}
