/** The days of protocols for consensus and for registers. */
import { describe, expect, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { arbiter } from "../../../examples/arbiter.ts"
import { majority } from "../../../src/model/Quorum.ts"
import { format } from "../../../src/protocols/Claims.ts"
import { ConsensusProtocol, Paxos, type Protocol, RegisterProtocol } from "../../../src/protocols/mod.ts"
import { Role } from "../../../src/role/mod.ts"
import { followsPaxos } from "../../../src/testing/campaign/consensus/PaxosChecker.ts"
import { usageOf } from "../../../src/testing/campaign/consensus/subject.ts"
import { Day, ofProtocol, Plan } from "../../../src/testing/campaign/mod.ts"
import { casPaxos, fastPaxos } from "../../../src/variants/mod.ts"
import { onRegister, onRoles, type RegisterScript, type Script } from "../../catalogue/witnesses/consensus.ts"
import { a, attempt, b, c, partition, testify, type Witness } from "../../catalogue/witnesses/Witness.ts"
import { abd } from "../../protocols/abd.ts"
import { repeating } from "../../variants/caspaxos/mutants.ts"
import { smallFastQuorum } from "../../variants/fast-paxos/mutants.ts"
import { changing, type MakeRoles } from "../../variants/planting.ts"

const dayOf = Effect.fnUntraced(function* (protocol: Protocol, seed: number, durationMs = 2000) {
  const { verdict } = yield* Day.live(yield* Plan.plan(ofProtocol(protocol), seed, { durationMs }))
  return { ...verdict, said: verdict.violations.map(({ what }) => what).join("\n") }
})

const saidOn = (protocol: Protocol, witness: Witness) =>
  Effect.map(testify(ofProtocol(protocol), witness), ({ violations }) => violations.map(({ what }) => what).join("\n"))

/** Node a votes for its own value alone, and b and c for that of c. Then a recovers with b, and finds a tie. */
const tiedRecovery: Script = Effect.fnUntraced(function* ({ cluster, insist }, network) {
  // Learners would tell a the value before it recovers.
  network.lose({ kind: "Accepted", to: [b] }, { kind: "Ask" })
  const heal = partition(cluster, [a], [b, c])
  yield* attempt(insist(a), "50 millis")
  yield* insist(c)
  yield* cluster.crash(c)
  heal()
  yield* insist(a)
})

/** A write of a is accepted, but a does not hear that. It retries once b has read that value, and has written another. */
const retryAfterAnotherWrite: RegisterScript = Effect.fnUntraced(function* (call, cluster, network) {
  const accepted = Effect.all([b, c].map((node) => network.expect(Paxos.Accepted, { from: [node] })))
  const end = network.lose({ kind: "Accepted", to: [a] })
  const first = yield* Effect.forkScoped(call(a, "first"))
  yield* accepted
  const heal = partition(cluster, [b, c])
  yield* Effect.all([call(b), call(b, "second")])
  end()
  heal()
  yield* Fiber.join(first)
})

const setupsOf = (protocol: Protocol) =>
  Effect.forEach(Array(30).keys(), (seed) => Effect.map(Plan.plan(ofProtocol(protocol), seed), ({ setup }) => setup))

describe("The days of a protocol without a log", () => {
  it.effect("have only the sizes, quorums and faults that it claims", () =>
    Effect.gen(function* () {
      for (const setup of yield* setupsOf({ ...arbiter, sizes: { least: 4, most: 4 } })) {
        expect(setup).toMatchObject({
          mix: { nodes: 4, quorums: majority(4) },
          limits: { canLose: 3, canLoseDisks: false, needed: ["a"] },
        })
      }
      const losing = yield* setupsOf({ ...casPaxos, disksThatMayBeLost: () => 1 })
      expect(losing.some(({ limits }) => limits.canLoseDisks)).toBe(true)
    }))

  it.effect("blame a leader without fail-over only if the protocol claims one", () =>
    Effect.gen(function* () {
      expect((yield* dayOf(arbiter, 1)).said).toBe("")
      expect((yield* dayOf({ ...arbiter, failOver: true }, 1)).said).toContain("no new operation completed")
    }))

  it.effect("find a fast quorum that is too small, by what clients learn", () =>
    Effect.gen(function* () {
      const wrong = ConsensusProtocol.make({ ...fastPaxos, makeRoles: smallFastQuorum })
      const saidOf = (protocol: typeof wrong) => saidOn(protocol, onRoles(protocol, usageOf(protocol), tiedRecovery))
      expect(yield* saidOf(wrong)).toContain("agreement")
      expect(yield* saidOf(fastPaxos)).toBe("")
    }))

  it.effect("find an operation that a retry applies twice", () =>
    Effect.gen(function* () {
      const { judged, said } = yield* dayOf(casPaxos, 2)
      expect(said).toBe("")
      expect(judged?.["linearizability of calls during faults"]).toBeGreaterThan(0)
      const wrong = RegisterProtocol.make({ ...casPaxos, makeRoles: repeating })
      expect(yield* saidOn(wrong, onRegister(wrong, retryAfterAnotherWrite))).toContain("not linearizable")
      expect(yield* saidOn(casPaxos, onRegister(casPaxos, retryAfterAnotherWrite))).toBe("")
    }))

  it.effect("swap only if the protocol claims swaps, and then one must complete", () =>
    Effect.gen(function* () {
      const { said, situations } = yield* dayOf(abd, 2, 500)
      expect([said, Object.keys(situations).filter((name) => name.includes("swap"))]).toEqual(["", []])
      const boastful = RegisterProtocol.make({ ...abd, swaps: true })
      expect((yield* dayOf(boastful, 2, 500)).said).toContain("no new operation completed")
      expect(format(boastful, 3)).toContain("firstLeader: nobody; failOver: true; swaps: true")
    }))

  it.effect("do not count as judged if hardly any call completed during the faults", () =>
    Effect.map(dayOf(casPaxos, 0, 100), ({ judged, said }) => {
      expect([said, judged?.["linearizability of calls during faults"]]).toEqual(["", 0])
    }))
})

describe("The checks of Paxos apply", () => {
  const follows = (makeRoles: MakeRoles) => followsPaxos({ ...Paxos.paxos, name: "mine", makeRoles }, 3, majority(3))

  it("to its roles under any name", () => expect(follows(Paxos.paxos.makeRoles)).toBe(true))

  it("not to Fast Paxos, which sends the same messages and more", () =>
    expect(follows(fastPaxos.makeRoles)).toBe(false))

  it("not to an acceptor with other handlers", () => {
    const deaf = changing(Paxos.paxos.makeRoles, "Acceptor", (role) => ({ ...role, handle: Role.ignore }))
    expect(follows(deaf)).toBe(false)
  })

  it("not to roles that count other quorums than those of the day", () => {
    expect(follows((options) => Paxos.paxos.makeRoles({ ...options, quorums: { phase1: 3, phase2: 1 } }))).toBe(false)
  })
})
