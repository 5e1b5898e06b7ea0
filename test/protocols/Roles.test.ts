/** What the nodes of all protocols without a log refuse, and what the `Register` of a node does for any protocol. */
import { describe, expect, it } from "@effect/vitest"
import { Cause, Duration, Effect, Schema } from "effect"
import { ConsensusProtocol, Paxos, RegisterProtocol, UnknownOutcome } from "../../src/protocols/mod.ts"
import { reply, Role } from "../../src/role/mod.ts"
import { Storage } from "../../src/storage/mod.ts"
import { names } from "../../src/testing/campaign/watchedCluster.ts"
import { simulate } from "../support/simulate.ts"
import { a } from "../variants/cluster.ts"

const { Abandoned, apply, Change, Changed } = RegisterProtocol

const onDisk = Effect.provide(Storage.layerMemory())

describe("A node without a log refuses", () => {
  const { makeRoles } = Paxos.paxos
  const Mute = Role.make("Mute", {
    receives: [Paxos.Propose, Paxos.Learn],
    state: {},
    initial: () => ({}),
    on: { Propose: Role.ignore, Learn: Role.ignore },
  })
  const start = (definition: Partial<ConsensusProtocol.Definition>, options: Partial<ConsensusProtocol.Options> = {}) =>
    onDisk(
      ConsensusProtocol.make({ name: "mine", makeRoles, ...definition }).make({ id: a, members: names(3), ...options }),
    )
  const refuses = (what: string, started: ReturnType<typeof start>, tag: string, problem: string) =>
    it.effect(what, () =>
      simulate(Effect.map(Effect.flip(started), ({ _tag, message }) => {
        expect([_tag, message]).toEqual([tag, expect.stringContaining(problem)])
      })))

  refuses(
    "other quorums than majorities, unless the protocol claims them",
    start({ flexibleQuorums: false }, { quorums: { phase1: 3, phase2: 1 } }),
    "InvalidQuorums",
    "mine works only with majorities; make both 2",
  )
  refuses(
    "a size that the protocol does not claim",
    start({ sizes: { least: 5, most: 7 } }, { members: names(2) }),
    "InvalidConfiguration",
    "mine works with 5 to 7 members, not with 2",
  )
  refuses(
    "roles that do not receive a request",
    start({ makeRoles: () => [Paxos.Acceptor] }),
    "InvalidNode",
    "in mine, no role receives the clients' Propose",
  )
  refuses(
    "two roles that receive the same request",
    start({ makeRoles: (options) => [...makeRoles(options), Mute] }),
    "InvalidNode",
    "several roles receive the clients' Propose",
  )
  refuses(
    "roles that never answer",
    start({ makeRoles: () => [Mute] }),
    "InvalidNode",
    "no role sends the clients Decided",
  )

  it.effect("nothing in the majorities of an even number of members", () =>
    simulate(Effect.map(
      Effect.isSuccess(start({ flexibleQuorums: false }, { members: names(4), quorums: { phase1: 3, phase2: 3 } })),
      (hasStarted) => expect(hasStarted).toBe(true),
    )))
})

describe("The registers of a node", () => {
  /** Holds the registers alone. It abandons the calls on one key, and ignores those on another. */
  const Keeper = Role.make("Keeper", {
    receives: [Change],
    sends: [Changed, Abandoned],
    state: { value: Schema.Json },
    initial: () => ({ value: null }),
    on: {
      *Change(state, { operation, request }, { self }) {
        if (self.instance === "ignored") return state
        yield* reply(self.instance === "abandoned" ? Abandoned({ request }) : Changed({ request, before: state.value }))
        return { value: apply(operation, state.value) }
      },
    },
  })
  const alone = onDisk(
    RegisterProtocol.make({ name: "alone", makeRoles: () => [Keeper] }).make({ id: a, members: [a] }),
  )

  it.effect.each([["abandoned", 0], ["ignored", 5000]] as const)(
    "report an unknown outcome if a call is %s, after %i ms",
    ([key, ms]) =>
      simulate(Effect.gen(function* () {
        const [took, error] = yield* Effect.timed(Effect.flip((yield* alone).write(key, 1)))
        expect([Duration.toMillis(took), error]).toEqual([ms, new UnknownOutcome({ key })])
      })),
  )

  it.effect("share no object with their caller", () =>
    simulate(Effect.gen(function* () {
      const { compareAndSwap, read, write } = yield* alone
      const mine = { count: 1 }
      yield* write("x", mine)
      mine.count++
      Object.assign(Object(yield* read("x")), { count: 7 })
      expect(yield* compareAndSwap("x", mine, "swapped")).toBe(false)
      mine.count--
      expect(yield* compareAndSwap("x", mine, "swapped")).toBe(true)
    })))

  it.effect("name a value that is not JSON at once, and keep the old one", () =>
    simulate(Effect.gen(function* () {
      const { read, write } = yield* alone
      const cause = yield* Effect.flip(Effect.sandbox(write("x", { ratio: NaN })))
      expect(String(Cause.squash(cause))).toContain('a register holds only JSON, and {"ratio":NaN} is not')
      expect(yield* read("x")).toBe(null)
    })))
})
