/** Variants that change to whom accepts go: in the explorer, on simulated days and under load. */
import { expect, it } from "@effect/vitest"
import { Effect, FileSystem } from "effect"
import { type LogProtocol, MultiPaxos, OrderedLog, Raft } from "@synod/synod/protocols"
import { Message, NodeId, reply, send, Slot } from "@synod/synod/role"
import { Compare, Explore, standardWorlds } from "@synod/synod/testing"
import { relayGroups } from "../../examples/relay-groups.ts"
import { thrifty } from "../../examples/thrifty-accepts.ts"
import { Day, ofProtocol, Plan } from "../../src/testing/campaign/mod.ts"

const Relay = Message.make("Relay", { append: OrderedLog.Append.schema })
const Ack = Message.make("Ack", { node: NodeId.NodeId, appended: OrderedLog.Appended.schema })

/** One follower passes on every Append, whatever its own term, and brings back the answers. */
const relayedRaft = Raft.variant({
  name: "relayed-raft",
  messages: [Relay, Ack],
  rules: () => ({
    *spread(_, append, { members, self }) {
      const followers = members.filter((node) => node !== self.node)
      const node = followers[append.first % followers.length]
      if (node !== undefined) yield* send({ ...self, node }, Relay({ append }))
    },
  }),
  on: {
    *Relay(state, { append }, { from, members, self }, { original }) {
      const group = members.filter((node) => node !== self.node && node !== from.node)
      for (const node of group) yield* send({ ...self, node }, append)
      return yield* original(state, append)
    },
    *Appended(state, appended, { from, self }, { original }) {
      const { node } = appended.ballot
      if (node === self.node) return yield* original(state, appended)
      yield* send({ ...self, node }, Ack({ node: from.node, appended }))
      return state
    },
    Ack: (state, { appended, node }, { self }, { original }) => original(state, appended, { ...self, node }),
  },
})

const violationsOn = Effect.fnUntraced(function* (protocol: LogProtocol.LogProtocol, seeds: ReadonlyArray<number>) {
  const plans = yield* Effect.forEach(seeds, (seed) => Plan.plan(ofProtocol(protocol), seed, { small: true }))
  const days = yield* Effect.forEach(plans, (plan) => Day.live(plan))
  return days.flatMap(({ verdict: { seed, violations } }) => violations.map(({ what }) => `seed ${seed}: ${what}`))
})

it.effect.each([relayGroups, thrifty, relayedRaft])(
  "no simulated day blames $name",
  (protocol) => Effect.map(violationsOn(protocol, [0, 1, 2, 3]), (found) => expect(found).toEqual([])),
  120_000,
)

const verdictOn = Effect.fnUntraced(function* (protocol: LogProtocol.LogProtocol, world: string) {
  const worlds = (yield* standardWorlds(protocol)).filter(({ name }) => name === world)
  const reports = yield* Effect.forEach(worlds, (one) => Explore.check(one))
  return reports.map(({ verdict }) => verdict).join()
})

it.effect(
  "the explorer finds a relay that answers before its group has accepted",
  () =>
    Effect.gen(function* () {
      const eager = relayGroups.variant({
        name: "eager",
        on: {
          *Relay(state, relay, _, { original }) {
            const { accept: { ballot, slot }, group } = relay
            yield* reply({ _tag: "GroupAccepted", ballot, slot, group } as const)
            return yield* original(state, relay)
          },
        },
      })
      expect(yield* verdictOn(relayGroups, "takeover")).toBe("holds")
      expect(yield* verdictOn(eager, "takeover")).toBe("violated")
    }),
  120_000,
)

it.effect(
  "the explorer finds a thrifty leader that calls a slot chosen as it proposes it",
  () =>
    Effect.gen(function* () {
      const hasty = thrifty.variant({
        name: "hasty",
        rules: ({ spread }) => ({
          spread: (state, accept, context) => spread(state, { ...accept, chosen: Slot.advance(accept.slot) }, context),
        }),
      })
      expect(yield* verdictOn(thrifty, "quorums")).toBe("holds")
      expect(yield* verdictOn(hasty, "quorums")).toBe("violated")
    }),
  120_000,
)

it.live("under load, both spare the leader messages and bytes", () =>
  Effect.gen(function* () {
    const protocols = [MultiPaxos.multiPaxos, relayGroups, thrifty]
    const { sections } = yield* Compare.run({ protocols, quick: true, load: { rates: [50] } })
    const { columns = [], rows = [] } = sections.find(({ title }) => title === "The busiest node")?.table ?? {}
    for (const title of ["leader's messages", "leader's bytes"]) {
      const index = columns.findIndex((column) => column.title === title)
      const [usual = 0, ...others] = rows.map((row) => Number(row[index]))
      expect(others.map((figure) => figure < 0.95 * usual), title).toEqual([true, true])
    }
  }).pipe(Effect.provide(FileSystem.layerNoop({}))), 120_000)
