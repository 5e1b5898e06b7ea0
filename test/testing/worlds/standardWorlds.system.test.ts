/** The standard worlds follow a protocol's claims, and find its mistakes. */
import { expect, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { sequencer } from "../../../examples/fixed-sequencer.ts"
import { Log } from "../../../src/model/mod.ts"
import { type LogProtocol, Paxos, Raft, RegisterProtocol } from "../../../src/protocols/mod.ts"
import { primaryBackup } from "../../../src/protocols/primary-backup/mod.ts"
import type { Protocol } from "../../../src/protocols/Protocol.ts"
import { broadcastToPeers, Message, reply, Role, violated } from "../../../src/role/mod.ts"
import { Explore } from "../../../src/testing/explore/mod.ts"
import { type Size, standardWorlds } from "../../../src/testing/worlds/mod.ts"
import { casPaxos, chain, fastPaxos } from "../../../src/variants/mod.ts"
import { abd, volatile } from "../../protocols/abd.ts"

const namesOf = (protocol: Protocol, size?: Partial<Size>) =>
  Effect.map(standardWorlds(protocol, size), (worlds) => worlds.map(({ name }) => name))

const explore = Effect.fnUntraced(function* (protocol: Protocol, name: string) {
  const world = (yield* standardWorlds(protocol)).find((world) => world.name === name)
  return yield* world === undefined ? Effect.die(`there is no world ${name}`) : Explore.check(world)
})

it.effect.each([Raft.raft, casPaxos, abd])("every world of $name holds", (protocol) =>
  Effect.gen(function* () {
    for (const world of yield* standardWorlds(protocol)) {
      const { model, verdict, warnings } = yield* Explore.check(world)
      expect({ model, verdict, warnings }).toEqual({ model, verdict: "holds", warnings: [] })
    }
  }), 120_000)

it.effect.each([Raft.raft, sequencer, chain, Paxos.paxos, fastPaxos, casPaxos, abd])(
  "in every world of $name with restarts, runs go on after one",
  (protocol) =>
    Effect.gen(function* () {
      for (const { name, resumption } of (yield* standardWorlds(protocol)).filter(({ faults }) => faults?.restarts)) {
        const { verdict } = yield* Explore.check(resumption ?? violated(`${name} has no such goal`))
        expect({ name, verdict }).toEqual({ name, verdict: "holds" })
      }
    }),
)

it.effect("a protocol has only the worlds that its claims and the size call for", () =>
  Effect.gen(function* () {
    const common = ["progress", "takeover", "backlog", "timers", "snapshot"]
    const modest = { ...Raft.raft, reads: "none", disksThatMayBeLost: () => 0 } as const
    expect(yield* namesOf(modest, { crashes: 0 })).toEqual(common)
    expect(yield* namesOf({ ...modest, bears: [] })).toEqual(common)
    expect(yield* namesOf(Raft.raft))
      .toEqual([...common, "follower-crash", "leader-crash", "late-answers", "old-reads", "new-reads", "lost-disk"])
    const [world] = yield* standardWorlds({ ...Paxos.paxos, sizes: { least: 5, most: 7 } })
    expect(Object.keys(world?.nodes ?? {})).toHaveLength(5)
  }))

it.effect("a protocol that does not bear timing faults gets no timeout while a message is on its way", () =>
  Effect.gen(function* () {
    for (const world of yield* standardWorlds({ ...Raft.raft, bears: ["crash"] })) {
      expect(world).toMatchObject({ network: "ordered", timely: true })
    }
  }))

it.effect("a claim that the protocol cannot keep leaves a goal unreached", () =>
  Effect.gen(function* () {
    expect(yield* explore(sequencer, "progress")).toMatchObject({ verdict: "holds" })
    expect(yield* explore({ ...sequencer, failOver: true }, "progress"))
      .toMatchObject({ verdict: "violated", unreached: ["a command is decided without the leader a"] })
    expect(yield* explore({ ...casPaxos, nodesThatMayFail: () => 2 }, "progress"))
      .toMatchObject({ verdict: "violated", unreached: { length: 3 } })
    expect(yield* explore({ ...abd, swaps: true }, "progress"))
      .toMatchObject({ verdict: "violated", unreached: ["a swap is answered"] })
  }))

it.effect("a log with an election of its own gets to change its leader", () =>
  Effect.gen(function* () {
    const world = (yield* standardWorlds(primaryBackup)).find(({ name }) => name === "takeover") ?? violated("no world")
    const properties = world.properties.filter(({ name }) => name === "a second node leads")
    expect(properties).toHaveLength(1)
    expect(yield* Explore.check({ ...world, properties, untilReached: true })).toMatchObject({ verdict: "holds" })
  }))

/** Raft with another replica. */
const raftWith = (change: (options: Parameters<typeof Raft.makeReplica>[0]) => ReturnType<typeof Raft.makeReplica>) =>
  ({
    ...Raft.raft,
    engineOf: (options) => ({ ...Raft.raft.engineOf(options), role: change(options) }),
  }) satisfies LogProtocol.LogProtocol

const forgetting = <R extends Role.Role>(role: R, field: string): R => ({
  ...role,
  durable: role.durable.filter((durable) => durable !== field),
})

const paxosForgetting = (field: string): Protocol => ({
  ...Paxos.paxos,
  makeRoles: (options) => Paxos.paxos.makeRoles(options).map((role) => forgetting(role, field)),
})

const Copy = Message.make("Copy", { value: Schema.Json })

/** A register that answers from its own copy, and tells the others afterwards. */
const gossip = RegisterProtocol.make({
  name: "gossip",
  makeRoles: () => [Role.make("Copy", {
    receives: [RegisterProtocol.Change, Copy],
    sends: [RegisterProtocol.Changed, Copy],
    state: { value: Schema.Json },
    initial: () => ({ value: null }),
    on: {
      *Change({ value: before }, { operation, request }) {
        const value = RegisterProtocol.apply(operation, before)
        if (value !== before) yield* broadcastToPeers("Copy", Copy({ value }))
        yield* reply(RegisterProtocol.Changed({ request, before }))
        return { value }
      },
      *Copy(_, { value }) {
        return { value }
      },
    },
  })],
})

const mistakes: ReadonlyArray<readonly [mistake: string, protocol: Protocol, world: string, property: RegExp]> = [
  [
    "a replica forgets its vote",
    raftWith((options) => forgetting(Raft.makeReplica(options), "votedFor")),
    "follower-crash",
    /^each round has one leader/,
  ],
  [
    "a replica forgets its log",
    raftWith((options) => forgetting(Raft.makeReplica(options), "log")),
    "follower-crash",
    /^durability/,
  ],
  [
    "a replica takes its lost disk for a new one",
    raftWith((options) => Raft.makeReplica({ ...options, rejoin: false })),
    "lost-disk",
    /^durability|^each round/,
  ],
  [
    "a leader confirms its reads by itself",
    raftWith((options) => {
      const replica = Raft.makeReplica(options)
      const alone = Raft.makeReplica({ ...options, quorums: { phase1: 2, phase2: 1 } })
      const isRead = ({ reads }: Raft.RaftState) => Log.length(reads) > 0
      return { ...replica, handle: (state, ...rest) => (isRead(state) ? alone : replica).handle(state, ...rest) }
    }),
    "old-reads",
    /^a read covers/,
  ],
  [
    "a replica whose whole log is in its snapshot votes as if it had none",
    raftWith((options) => {
      const replica = Raft.makeReplica(options)
      return {
        ...replica,
        *handle(state, stimulus, situation) {
          const isBlind = stimulus._tag === "Message" && stimulus.message._tag === "RequestVote" &&
            Log.isEmpty(state.log)
          const next = yield* replica.handle(isBlind ? { ...state, log: Log.empty() } : state, stimulus, situation) ??
            Role.ignore(state)
          return isBlind ? { ...next, log: state.log } : next
        },
      }
    }),
    "snapshot",
    /^agreement|^durability|^no handler fails/,
  ],
  ["an acceptor forgets what it has accepted", paxosForgetting("accepted"), "duel", /^agreement/],
  ["a proposer forgets its round", paxosForgetting("round"), "comeback", /^no handler fails/],
  ["two swaps both succeed", gossip, "duel", /linearizable/],
  ["a later read misses what an earlier one saw", gossip, "reads", /linearizable/],
  ["a register without swaps keeps nothing on disk", volatile, "restart", /linearizable/],
  ["two writes leave different copies", { ...gossip, swaps: false }, "duel", /linearizable/],
]

it.effect.each(mistakes)("a mistake is found: %s", ([, protocol, world, property]) =>
  Effect.gen(function* () {
    const { counterexamples } = yield* explore(protocol, world)
    expect(counterexamples[0]?.property).toMatch(property)
  }), 120_000)

const refusals: ReadonlyArray<readonly [problem: string, protocol: Protocol, size: Partial<Size>]> = [
  ["works with 3 to 5 members, not with 2", { ...Raft.raft, sizes: { least: 3, most: 5 } }, { nodes: 2 }],
  ["give 1 to 9 nodes, not 10", Raft.raft, { nodes: 10 }],
  ["give 1 to 6 commands, not 0", Raft.raft, { commands: 0 }],
  ["give 0 or more crashes, not -1", Raft.raft, { crashes: -1 }],
  ["it does not claim to tolerate crashes", { ...Raft.raft, bears: [] }, { crashes: 1 }],
  ["a leads from the start, and not c: claim firstLeader: 0", { ...sequencer, firstLeader: 2 }, {}],
  ["no role receives the clients' Change", { ...casPaxos, makeRoles: Paxos.paxos.makeRoles }, {}],
]

it.effect.each(refusals)("it refuses: %s", ([problem, protocol, size]) =>
  Effect.gen(function* () {
    const error = yield* Effect.flip(standardWorlds(protocol, size))
    expect(error).toMatchObject({ _tag: "NotExplorable", message: expect.stringContaining(problem) })
  }))
