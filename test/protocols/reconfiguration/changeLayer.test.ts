/** The steps of a change at a running node, and the leader's part in it. */
import { describe, expect, it } from "@effect/vitest"
import { Effect, Fiber, Predicate } from "effect"
import { Recorder } from "../../../src/model/Trace.ts"
import { Network } from "../../../src/network/mod.ts"
import { simulate } from "../../support/simulate.ts"
import { contact, three } from "./cluster.ts"

const add = (name: string) => ({ _tag: "Add", ...contact(name) }) as const
const to = (protocol: string) => ({ _tag: "Protocol", protocol }) as const

describe("a step does not answer from a view that has ended", () => {
  const waiting = { isDone: false, view: 1, note: "waiting for the next view to start" }

  it.effect("without the node's knowledge", () =>
    simulate(Effect.gen(function* () {
      const network = yield* Network
      const deaf = new Set<string>()
      const send: typeof network.send = (envelope) => {
        const isAnswer = ["ReadAt", "Report"].some((tag) => Predicate.isTagged(envelope.message, tag))
        if (isAnswer || !deaf.has(envelope.to.node)) network.send(envelope)
      }
      const { leader, other } = yield* Effect.provideService(three(), Network, { ...network, send })
      const step = yield* Effect.forkChild(leader.views.advance(to("raft")))
      // The poll has reached it by now, and the seal has not.
      yield* Effect.sleep(35)
      deaf.add(other.name)
      yield* Fiber.join(step)
      expect(yield* other.views.advance(to("multi-paxos"))).toEqual(waiting)
    })))

  it.effect("while the node waited for reports", () =>
    simulate(Effect.gen(function* () {
      const { leader, one, other } = yield* three()
      yield* other.crash
      yield* Effect.forkChild(leader.views.advance(to("raft")))
      expect(yield* Effect.delay(one.views.advance(to("multi-paxos")), 120)).toEqual(waiting)
    })))
})

it.effect("a change says that it has begun once the view holds its first step, and when it is done", () =>
  simulate(Effect.gen(function* () {
    const { leader, start } = yield* three()
    const step = Effect.delay(leader.views.advance(add("d")), 100)
    expect([yield* step, yield* step]).toEqual([
      { isDone: false, view: 1, note: "adding d as a learner" },
      { isDone: false, view: 2, note: "waiting for d to start at at d", isBegun: true },
    ])
    yield* Effect.andThen(start("d"), Effect.sleep("2 seconds"))
    expect(yield* step).toEqual({ isDone: true, view: 3, note: "d is a member; the members are a, b, c, d" })
    expect((yield* Effect.flip(leader.views.advance(to("zab"))))._tag).toBe("ChangeRefused")
  })))

it.effect("the leader alone looks after learners, and promotes one although another never starts", () => {
  const polling = new Set<string>()
  return simulate(
    Effect.gen(function* () {
      const { leader, start } = yield* three()
      yield* Effect.sleep("1 second")
      expect(polling).toEqual(new Set())
      for (const name of "de") yield* Effect.delay(leader.views.advance(add(name)), 100)
      yield* Effect.andThen(Effect.sleep("1 second"), Effect.andThen(start("e"), Effect.sleep("2 seconds")))
      expect([yield* leader.members, ...polling]).toEqual(["abce", leader.name])
    }).pipe(Effect.provideService(Recorder, (event) => {
      if (event._tag === "Sent" && Predicate.isTagged(event.message, "Poll")) polling.add(event.from.node)
    })),
  )
})
