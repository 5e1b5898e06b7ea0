/** Protocols that change one rule of another, and logs from the builder. */
import { describe, expect, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { readFileSync } from "node:fs"
import { LogProtocol, MultiPaxos, OrderedLog, Paxos, Pbft, Raft, Viewstamped } from "@synod/synod/protocols"
import { Address, broadcast, Message, reply, Role, runStep, violated } from "@synod/synod/role"
import { Conformance, Explore, inMemory, PaxosWorlds, standardWorlds } from "@synod/synod/testing"
import { countingRaft } from "../../examples/counting-raft.ts"
import { sequencer } from "../../examples/fixed-sequencer.ts"
import {
  eagerRaft,
  hastyPaxos,
  plainRaft,
  quietMultiPaxos,
  reversedViewstamped,
  unanimousRaft,
} from "../../examples/one-rule.ts"
import { ReadIndex } from "../../src/protocols/log/mod.ts"
import { settle } from "../../src/protocols/log/settings.ts"
import { clashAmong } from "../../src/protocols/reconfiguration/claims.ts"
import { chain, epaxos } from "../../src/variants/mod.ts"
import { ballot, clientOf, id, options, Replicas, slot } from "./log/Replicas.ts"

const tagsOf = (flights: ReadonlyArray<{ readonly message: Message.Any }>) => flights.map(({ message }) => message._tag)

describe("A variant", () => {
  it("takes fewer than ten lines, and no cast", () => {
    const text = ["one-rule", "flexible-paxos"].map((name) => readFileSync(`examples/${name}.ts`, "utf8")).join("\n")
    const variants = Array.from(text.matchAll(/^( *)\S.*\.variant\(\{\n[^]*?^\1\}\)$/gm), ([code]) => code.split("\n"))
    expect(variants).toHaveLength(7)
    for (const lines of variants) expect(lines.length, lines[1]).toBeLessThan(10)
    expect(variants.flat().filter((line) => /\b(as|any)\b/.test(line))).toEqual([])
  })

  it("has its own name, and the claims of its original unless it states others", () => {
    const { disksThatMayBeLost, latest, leastToElect, nodesThatMayFail } = Raft.raft
    expect(eagerRaft).toMatchObject({ name: "eager-raft", disksThatMayBeLost, latest, leastToElect, nodesThatMayFail })
    expect(unanimousRaft.nodesThatMayFail(5)).toBe(0)
    expect(Viewstamped.variant({ name: "same" }).firstLeader).toBe(1)
    expect(hastyPaxos).toMatchObject({ kind: "consensus", name: "hasty-paxos", firstLeader: "nobody" })
  })

  it.effect("starts only with the sizes and the quorums that it claims", () =>
    Effect.gen(function* () {
      const { check } = Raft.variant({ name: "trio", sizes: { least: 3, most: 3 }, flexibleQuorums: false })
      const node = { id: id("a"), members: ["a", "b", "c"].map(id) }
      yield* check(node)
      const alone = yield* Effect.flip(check({ ...node, members: [node.id] }))
      expect(alone.message).toContain("trio works with exactly 3 members, not with 1")
      const skewed = yield* Effect.flip(check({ ...node, quorums: { phase1: 3, phase2: 1 } }))
      expect(skewed.message).toContain("trio works only with majorities; make both 2")
    }))

  it("runs in one node with its original", () => {
    const originals = [MultiPaxos.multiPaxos, Raft.raft, Viewstamped.viewstamped, chain, sequencer]
    expect(clashAmong([...originals, eagerRaft, quietMultiPaxos, reversedViewstamped], options(3))).toBeUndefined()
  })

  it("is checked by its node, although its original is not", () => {
    expect([Raft.raft, eagerRaft].map((it) => it.makeReplica(options(3)).unchecked)).toEqual([true, false])
  })

  it("is refused if it names a rule that does not exist", () => {
    const typo = Raft.variant({ name: "typo", rules: () => ({ window: 1, wouldvote: () => true }) })
    expect(() => typo.makeReplica(options(3))).toThrow(/^typo has no rule "wouldvote" to change: choose .*wouldVote/)
  })

  it("of Raft votes by its rule `grants`", () => {
    const choosy = Raft.variant({ name: "choosy", rules: () => ({ grants: (_, candidate) => candidate === "b" }) })
    const replicas = new Replicas(choosy.makeReplica, "abc")
    for (const node of "ab") {
      replicas.stand(node)
      replicas.deliver()
      expect(replicas.state(node).mode._tag).toBe(node === "b" ? "Leader" : "Candidate")
    }
  })

  it("of Raft commits, and confirms reads, by its own quorums", () => {
    const replicas = new Replicas(unanimousRaft.makeReplica, "abc")
    replicas.elect("a")
    replicas.ask("a", ReadIndex({ client: clientOf("a"), request: 7, askedMs: 0 }))
    replicas.propose("a", "x")
    replicas.deliver(({ to }) => to !== "c")
    expect(replicas.answers).toEqual([])
    replicas.deliver()
    expect(tagsOf(replicas.answers)).toEqual(["ReadAt", "ProposalsDecided"])
  })

  it("of Viewstamped Replication finds its primary by its rule", () => {
    const replicas = new Replicas(reversedViewstamped.makeReplica, "abcde")
    replicas.stand("a")
    replicas.deliver()
    expect(replicas.members.filter((node) => replicas.state(node).mode._tag === "Leader")).toEqual(["d"])
  })

  it("of Multi-Paxos replaces a handler, and may call the original", () => {
    const answersOf = (makeReplica: typeof MultiPaxos.makeReplica) => {
      const replicas = new Replicas(makeReplica, "abc")
      for (const round of [2, 1]) {
        replicas.receive("b", "a", MultiPaxos.Prepare({ ballot: ballot(round, "a"), first: slot(0) }))
      }
      return tagsOf(replicas.flying)
    }
    expect(answersOf(MultiPaxos.makeReplica)).toEqual(["Promise", "Nack"])
    expect(answersOf(quietMultiPaxos.makeReplica)).toEqual(["Promise"])
  })

  it.effect.each([
    hastyPaxos,
    Paxos.variant({ name: "lax-paxos", rules: () => ({ accepts: () => true }) }),
    Paxos.variant({
      name: "forgetful-paxos",
      on: {
        Acceptor: { Prepare: (state, prepare, _, { original }) => original({ ...state, accepted: null }, prepare) },
      },
    }),
  ])("of Paxos that is wrong, $name, chooses two values", ({ makeRoles }) =>
    Effect.gen(function* () {
      const world = PaxosWorlds.duel("wrong", { faults: {} })
      const roles = makeRoles({ size: 3, quorums: options(3).quorums, patience: Paxos.patience })
      const nodes = Object.entries(world.nodes).map(([node, own]) =>
        [node, roles.filter(({ name }) => own.some((role) => role.name === name))] as const
      )
      const { counterexamples } = yield* Explore.check({ ...world, nodes: Object.fromEntries(nodes) })
      expect(counterexamples).toMatchObject([{ property: "agreement: only a single value is chosen" }])
    }))

  it("does not compile with a handler of an unknown message, or one that returns another state", () => {
    // @ts-expect-error: Raft has no Prepare
    expect(Raft.variant({ name: "a", on: { Prepare: Role.ignore } }).name).toBe("a")
    // @ts-expect-error: a term is a number
    expect(Raft.variant({ name: "b", on: { Vote: (state) => Role.ignore({ ...state, term: "1" }) } }).name).toBe("b")
  })
})

describe("A variant that replaces the handler of a timer", () => {
  const exploreTakeover = Effect.fnUntraced(function* (protocol: typeof Raft.raft) {
    const worlds = (yield* standardWorlds(protocol)).filter(({ name }) => name === "takeover")
    return yield* Effect.forEach(worlds, (world) => Explore.check(world))
  })

  it("makes Raft ask for votes without a pre-vote", () => {
    const askedBy = ({ makeReplica }: typeof plainRaft) => {
      const replicas = new Replicas(makeReplica, "abc")
      replicas.fire("a", "Election")
      return tagsOf(replicas.flying)
    }
    expect(askedBy(eagerRaft)).toEqual(["PreVote", "PreVote"])
    expect(askedBy(plainRaft)).toEqual(["RequestVote", "RequestVote"])
  })

  it.effect("is explored with that handler, although the worlds skip pre-votes", () =>
    Effect.gen(function* () {
      const usurping = Raft.variant({
        name: "usurping",
        onTimer: {
          Election: (state, context, { rules }) => OrderedLog.lead({ ...state, term: 1 }, context, rules),
        },
      })
      expect(yield* exploreTakeover(plainRaft)).toMatchObject([{ verdict: "holds" }])
      for (const wrong of [usurping, usurping.variant({ name: "heir" })]) {
        const [report] = yield* exploreTakeover(wrong)
        expect(report?.counterexamples).toHaveLength(1)
      }
    }))

  it.effect("is explored too if the handler stands in the definition of an ordered log, or in one of its modes", () =>
    Effect.gen(function* () {
      const onTimer = {
        Election: () => {
          throw new Error("its own handler")
        },
      }
      for (const handlers of [{ onTimer }, { modes: { Follower: { onTimer } } }]) {
        const own = OrderedLog.make({ name: "own", stand: Role.ignore, ...handlers })
        for (const protocol of [own, own.variant({ name: "heir" })]) {
          const [report] = yield* exploreTakeover(protocol)
          expect(report?.counterexamples).toMatchObject([{ ending: { message: expect.stringContaining("its own") } }])
        }
      }
    }))

  it.effect("is explored too if the handler stands in a role that is written by hand", () =>
    Effect.gen(function* () {
      const byHand = (onElection: () => void) =>
        LogProtocol.make({
          ...eagerRaft,
          makeReplica(options): ReturnType<typeof Raft.makeReplica> {
            const role = Raft.makeReplica(options)
            return {
              ...role,
              handle(state, stimulus, context) {
                if (stimulus._tag === "Timer" && stimulus.name === "Election") onElection()
                return role.handle(state, stimulus, context)
              },
            }
          },
        })
      const [wrong] = yield* exploreTakeover(byHand(() => violated("its own handler")))
      expect(wrong?.counterexamples).toMatchObject([{ ending: { message: expect.stringContaining("its own") } }])
      const [right] = yield* exploreTakeover(byHand(() => {}))
      expect(right).toMatchObject({ verdict: "holds", unsent: expect.arrayContaining(["PreVote"]) })
    }))

  it.effect("reaches an election in a world, even if the handler first counts more timeouts than the world has", () =>
    Effect.gen(function* () {
      const patient = Raft.variant({
        name: "patient",
        state: { fields: { timeouts: Schema.Natural }, initial: { timeouts: 0 } },
        onTimer: {
          Election: (state, _, { original }) =>
            state.timeouts < 3 ? Role.ignore({ ...state, timeouts: state.timeouts + 1 }) : original(state),
        },
      })
      expect(yield* exploreTakeover(patient)).toMatchObject([{ verdict: "holds" }])
    }))

  it("may be one of Paxos, of PBFT, or of a log with a timer of its own", () => {
    const self = Address.make(id("a"), "Replica")
    const fire = (role: Role.Role, name: string) => {
      const step = { self, from: self, members: [self.node], outputs: [], randomInt: () => 0 }
      return runStep(role, role.initial(step), { _tag: "Timer", name }, step)
    }
    const fail = () => {
      throw new Error("replaced")
    }
    const [, proposer, learner] = Paxos.variant({
      name: "mine",
      onTimer: { Proposer: { Retry: fail }, Learner: { Poll: fail } },
    }).makeRoles({ size: 3, quorums: options(3).quorums, patience: Paxos.patience })
    const napping = OrderedLog.make({ name: "nap", stand: Role.ignore, timers: ["Nap"], onTimer: { Nap: Role.ignore } })
    const pbft = Pbft.pbft.variant({ name: "mine", onTimer: { Election: fail } })
    const roles = {
      Retry: proposer,
      Poll: learner,
      Nap: napping.variant({ name: "mine", onTimer: { Nap: fail } }).makeReplica(options(3)),
      Election: pbft.makeReplica(Effect.runSync(settle(options(4).quorums))),
    }
    for (const [timer, role] of Object.entries(roles)) expect(() => role && fire(role, timer)).toThrow("replaced")
  })
})

describe("A variant that adds a message and a field", () => {
  const Ping = Message.make("Ping", { hops: Schema.Natural })
  const state = { fields: { pings: Schema.Natural }, initial: { pings: 0 } }

  it("sends and handles the message, and keeps the field through an election and a commit", () => {
    const replicas = new Replicas(countingRaft.makeReplica, "abc")
    replicas.elect("a")
    replicas.propose("a", "x")
    replicas.deliver()
    expect(tagsOf(replicas.answers)).toEqual(["ProposalsDecided"])
    expect(replicas.members.map((node) => replicas.state(node).timeouts)).toEqual([0, 1, 1])
  })

  it("has them in its Schemas and on its disk, beside those of its original", () => {
    const { durable, receives, sends, state: schema } = countingRaft.makeReplica(options(3))
    const first = new Replicas(countingRaft.makeReplica, "abc").state("a")
    expect(durable).toEqual([...Raft.makeReplica(options(3)).durable, "timeouts"])
    expect([first, { ...first, timeouts: "1" }].map(Schema.is(schema))).toEqual([true, false])
    const messages = [{ _tag: "TimedOut" }, Raft.Outdated({ term: 1 }), Ping({ hops: 1 })]
    for (const schema of [receives, sends]) expect(messages.map(Schema.is(schema))).toEqual([true, true, false])
  })

  it("has variants itself, and runs in one node with them", () => {
    const heir = countingRaft.variant({
      name: "heir",
      messages: [Ping],
      state,
      on: { Ping: (state, { hops }) => Role.ignore({ ...state, pings: state.timeouts + hops }) },
    })
    const replicas = new Replicas(heir.makeReplica, "abc")
    replicas.receive("a", "b", { _tag: "TimedOut" }, Ping({ hops: 2 }))
    expect(replicas.state("a").pings).toBe(3)
    expect(clashAmong([Raft.raft, countingRaft, heir], options(3))).toBeUndefined()
  })

  const counts = new Set<number>()
  const count = <S extends { readonly pings: number }>(state: S, { hops }: typeof Ping.Type) => {
    counts.add(state.pings + hops)
    return Role.ignore({ ...state, pings: state.pings + hops })
  }

  it.each([
    Paxos.variant({
      name: "paxos",
      messages: [Ping],
      state: { Acceptor: { ...state, durable: ["pings"] }, Learner: state },
      on: {
        Acceptor: {
          Ping: count,
          *Accept(state, accept, _, { original }) {
            for (const role of ["Acceptor", "Learner"]) yield* broadcast(role, Ping({ hops: 1 }))
            return yield* original(state, accept)
          },
        },
        Learner: { Ping: count },
      },
    }),
    Pbft.pbft.variant({
      name: "pbft",
      messages: [Ping],
      state,
      on: {
        Ping: count,
        *Commit(state, commit, _, { original }) {
          yield* reply(Ping({ hops: 1 }))
          return yield* original(state, commit)
        },
      },
    }),
    epaxos.variant({
      name: "epaxos",
      messages: [Ping],
      state,
      on: {
        Ping: count,
        *Commit(state, commit, _, { original }) {
          yield* reply(Ping({ hops: 1 }))
          return yield* original(state, commit)
        },
      },
    }),
  ])("may be one of $name, whose own handlers keep the field", async (protocol) => {
    counts.clear()
    await Conformance.tests(protocol, [inMemory()])[0]?.run()
    expect([...counts]).toContain(2)
    expect([...counts].filter(Number.isNaN)).toEqual([])
  })

  it.each<[object, string]>([
    [{ messages: [Ping] }, 'never handles its message "Ping"'],
    [{ state }, 'has no role "fields": use one of Acceptor, Learner, Proposer'],
    [{ messages: [Paxos.Ask], on: { Proposer: { Ask: Role.ignore } } }, '"Ask", which its original has'],
  ])("is refused by Paxos with the cure, mistake %#", (changes, words) => {
    const { makeRoles } = Paxos.variant({ name: "odd", ...changes })
    expect(() => makeRoles({ size: 3, quorums: options(3).quorums, patience: Paxos.patience })).toThrow(words)
  })

  it.each<[object, string]>([
    [{ onTimer: { Nap: Role.ignore } }, 'has no timer "Nap": use one of Election, Heartbeat, Lease, Rejoin'],
    [{ onTimer: { Election: 1 } }, "onTimer.Election must be a function"],
    [{ messages: [Raft.Vote] }, 'adds a message "Vote", which its original has: rename it, or only replace its'],
    [{ messages: [Ping] }, 'never handles its message "Ping": add a handler to "on"'],
    [{ messages: Ping }, "messages must be a list"],
    [{ state: { fields: { term: Schema.Int }, initial: { term: 0 } } }, '"term", which its original has: rename it'],
    [{ state: state.fields }, "state must be like { fields"],
    [{ state: { ...state, initial: {} } }, 'no first value for "pings": add it to state.initial'],
    [{ state: { ...state, durable: ["pongs"] } }, 'has no added field "pongs": use one of pings'],
    [{ state: { ...state, durabel: [] } }, '"state.durabel"'],
  ])("is refused with the cure, mistake %#", (changes, words) => {
    expect(() => Raft.variant({ name: "odd", ...changes }).makeReplica(options(3))).toThrow(words)
  })

  it("does not compile with what it has not declared", () => {
    const name = "odd"
    const variants = [
      // @ts-expect-error: Raft has no such timer
      Raft.variant({ name, onTimer: { Nap: Role.ignore } }),
      // @ts-expect-error: the field is a number
      Raft.variant({ name, state, onTimer: { Lease: (state) => Role.ignore({ ...state, pings: "1" }) } }),
      // @ts-expect-error: only the acceptor has the field
      Paxos.variant({ name, messages: [Ping], state: { Acceptor: state }, on: { Learner: { Ping: count } } }),
      // @ts-expect-error: the first value is a number too
      Raft.variant({ name, state: { ...state, initial: { pings: "0" } } }),
      Raft.variant({
        name,
        onTimer: {
          // @ts-expect-error: Ping is not among its messages
          *Lease(state) {
            yield* reply(Ping({ hops: 1 }))
            return state
          },
        },
      }),
    ]
    expect(variants).toHaveLength(5)
  })
})

describe("An ordered log", () => {
  const Ping = Message.make("Ping", { hops: Schema.optionalKey(Schema.Natural) })
  const counting = OrderedLog.make({
    name: "counting-log",
    round: "epoch",
    state: { fields: { pings: Schema.Natural }, initial: { pings: 0 }, durable: ["pings"] },
    messages: [Ping],
    stand: Role.ignore,
    on: { Ping: (state, { hops = 1 }) => Role.ignore({ ...state, pings: state.pings + hops }) },
  })

  it("names its disk after itself, and keeps its round and its own fields there", () => {
    expect(counting.latest).toBe("CountingLog.epoch/")
    expect(counting.makeReplica(options(3)).durable).toEqual(expect.arrayContaining(["epoch", "pings", "whole", "log"]))
  })

  it.each([["abc", 0], ["ab", 1]])(
    "handles no message of its own without a vote, except in a pair: %s",
    (all, pings) => {
      const replicas = new Replicas(counting.makeReplica, all)
      replicas.wipe("b")
      for (const node of "ab") replicas.receive(node, "a", Ping({}))
      expect([replicas.state("a").pings, replicas.state("b").pings]).toEqual([1, pings])
    },
  )

  it("is refused if it declares what cannot work", () => {
    const [name, stand] = ["odd", Role.ignore]
    expect(() => OrderedLog.make({ name, stand, messages: [Ping] }).makeReplica(options(3))).toThrow(
      'odd never handles its message "Ping"',
    )
    expect(() => OrderedLog.make({ name, stand, timers: ["Nap"] }).makeReplica(options(3))).toThrow(
      'odd never handles its timer "Nap"',
    )
    expect(() => OrderedLog.make({ name, stand, messages: [OrderedLog.Append] }).makeReplica(options(3))).toThrow(
      '"Append", which every',
    )
    const state = { fields: { whole: Schema.Boolean }, initial: { whole: true } }
    expect(() => OrderedLog.make({ name, stand, state }).makeReplica(options(3))).toThrow(
      'odd has a field "whole", which every',
    )
  })
})
