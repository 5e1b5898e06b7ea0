import { expect, it } from "vitest"
import { sequencer } from "../../../../examples/fixed-sequencer.ts"
import * as Address from "../../../../src/model/Address.ts"
import * as Log from "../../../../src/model/Log.ts"
import { NodeId } from "../../../../src/model/NodeId.ts"
import { majority } from "../../../../src/model/Quorum.ts"
import { Slot } from "../../../../src/model/Slot.ts"
import * as Image from "../../../../src/protocols/log/Image.ts"
import { Compact, Confirmed, Heartbeat, Part, Propose } from "../../../../src/protocols/log/messages.ts"
import type { Internal, State } from "../../../../src/protocols/log/ordered/mod.ts"
import { Append, Appended } from "../../../../src/protocols/log/ordered/state.ts"
import type { Message } from "../../../../src/role/mod.ts"
import type { Stimulus } from "../../../../src/role/Role.ts"
import { runStep } from "../../../../src/role/runStep.ts"
import type { Output } from "../../../../src/role/Step.ts"

const [a, b, c] = [NodeId.make("a"), NodeId.make("b"), NodeId.make("c")] as const
const members = [a, b, c]
const slot = (index: number) => Slot.make(index)
const ballot = (round: number) => ({ round, node: a })
const entry = (round: number, ...commands: ReadonlyArray<string>) => ({ ballot: ballot(round), commands })

const role = sequencer.makeReplica({
  rejoin: false,
  founds: false,
  lease: null,
  nonces: 1,
  quorums: { ...majority(3), phase1: 1 },
  electionTimeout: { minMs: 100, maxMs: 200 },
  silenceMs: 100,
  heartbeatMs: 20,
  window: 4,
  maxBatch: 3,
  maxPending: 8,
  maxTransfer: 2,
  maxMessageLength: 1_000,
  maxParts: 2,
  keep: 0,
})

/** One replica, moved by hand. */
class Replica {
  state: State
  readonly self: Address.Address
  constructor(node: NodeId, before: Partial<State> = {}) {
    this.self = Address.make(node, role.name)
    this.state = { ...role.initial({ self: this.self, members }), ...before }
    this.run({ _tag: "Start" })
  }

  /** Handles a stimulus and then the drained mailbox. Returns what the replica sent and emitted. */
  run(stimulus: Stimulus<Internal>, from = this.self): ReadonlyArray<Message.Any> {
    const outputs: Array<Output> = []
    for (const each of [stimulus, { _tag: "Drained" } as const]) {
      this.state = runStep(role, this.state, each, { self: this.self, members, from, outputs, randomInt: () => 0 })
    }
    return outputs.flatMap((output) =>
      output._tag === "Emit" ? [output.event] : "message" in output ? [output.message] : []
    )
  }

  hear(from: NodeId, message: Internal): ReadonlyArray<Message.Any> {
    return this.run({ _tag: "Message", message }, Address.make(from, role.name))
  }

  get log(): ReadonlyArray<string> {
    return Array.from(this.state.log, ({ ballot, commands }) => `${ballot.round}:${commands.join()}`)
  }
}

const append = (round: number, first: number, before: number, entries: Append["entries"], chosen = 0) =>
  Append({ ballot: ballot(round), first: slot(first), round: before, entries, chosen: slot(chosen) })

const tags = (said: ReadonlyArray<Message.Any>) => said.map(({ _tag }) => _tag)

it("a follower replaces what differs from the leader's log, and everything behind it", () => {
  const follower = new Replica(b, { log: Log.fromIterable([entry(1, "x"), entry(1, "y"), entry(1, "z")]) })
  follower.hear(a, append(2, 1, 1, [entry(2, "w")]))
  expect(follower.log).toEqual(["1:x", "2:w"])
})

it("a follower keeps entries that it has already, also when an old message arrives late", () => {
  const follower = new Replica(b)
  const first = append(1, 0, 0, [entry(1, "x")])
  follower.hear(a, first)
  follower.hear(a, append(1, 1, 1, [entry(1, "y")]))
  expect(follower.hear(a, first)).toEqual([Appended({ ballot: ballot(1), end: slot(2) })])
  expect(follower.log).toEqual(["1:x", "1:y"])
})

it("a follower that misses entries asks for them once, and takes nothing meanwhile", () => {
  const follower = new Replica(b)
  follower.hear(a, append(1, 0, 0, [entry(1, "x")]))
  expect(follower.hear(a, append(1, 2, 1, [entry(1, "z")]))).toMatchObject([{ _tag: "CatchUp", first: 1 }])
  expect(follower.hear(a, append(1, 3, 1, [entry(1, "w")]))).toEqual([])
  expect(follower.log).toEqual(["1:x"])
  follower.hear(a, append(1, 1, 1, [entry(1, "y"), entry(1, "z")]))
  expect(follower.log).toEqual(["1:x", "1:y", "1:z"])
})

it("a repeated message does not make a follower ask for missing entries again", () => {
  const follower = new Replica(b)
  const first = append(1, 0, 0, [entry(1, "x")])
  follower.hear(a, first)
  expect(tags(follower.hear(a, append(1, 2, 1, [entry(1, "z")])))).toEqual(["CatchUp"])
  follower.hear(a, first)
  expect(follower.hear(a, append(1, 3, 1, [entry(1, "w")]))).toEqual([])
})

it("a follower decides only what it knows to be the same as the leader's", () => {
  const follower = new Replica(b, { log: Log.fromIterable([entry(1, "x"), entry(1, "y")]) })
  expect(tags(follower.hear(a, Heartbeat({ ballot: ballot(2), chosen: slot(2) })))).toEqual(["Following", "CatchUp"])
  expect(follower.state.chosen).toBe(0)
  follower.hear(a, append(2, 1, 1, [], 2))
  expect(follower.state.chosen).toBe(1)
})

it("a follower that gave its leader up relies on nothing that it knew of the leader's log", () => {
  const follower = new Replica(b)
  follower.hear(a, append(1, 0, 0, [entry(1, "x")]))
  follower.run({ _tag: "Timer", name: "Election" })
  expect(tags(follower.hear(a, Heartbeat({ ballot: ballot(1), chosen: slot(1) })))).toEqual(["Following", "CatchUp"])
  follower.hear(a, append(1, 0, 0, [entry(1, "x")], 1))
  expect(follower.state.chosen).toBe(1)
})

it("a new leader adds a no-op, and decides what it found only together with that", () => {
  const leader = new Replica(a, { round: 1, log: Log.fromIterable([entry(1, "x")]) })
  expect(leader.log).toEqual(["1:x", "2:"])
  leader.hear(b, Appended({ ballot: ballot(2), end: slot(1) }))
  expect(leader.state.chosen).toBe(0)
  leader.hear(b, Appended({ ballot: ballot(2), end: slot(2) }))
  expect(leader.state.chosen).toBe(2)
})

it("a leader sends again what a follower still lacks when it answers a later heartbeat", () => {
  const leader = new Replica(a)
  const propose = Propose({ client: Address.make(a, "Client"), request: 0, command: "x" })
  leader.hear(a, propose)
  const beat = () => tags(leader.run({ _tag: "Timer", name: "Heartbeat" }))
  expect(beat()).toEqual(["Confirm"])
  expect(beat()).toEqual(["Confirm"])
  leader.hear(c, Confirmed({ ballot: ballot(1), round: -1 }))
  expect(beat()).toEqual(["Append", "Confirm"])
  leader.hear(c, Appended({ ballot: ballot(1), end: slot(1) }))
  expect(leader.state.chosen).toBe(1)
})

it("a snapshot names the round of its last entry, and an installed one ends a log that went another way", () => {
  const leader = new Replica(a)
  leader.state = { ...leader.state, log: Log.fromIterable([entry(1, "x")]), chosen: slot(1) }
  leader.hear(a, Compact({ end: slot(1), parts: ["x"] }))
  expect(leader.state.snapshot).toEqual({ ...Image.of(slot(1), ["x"]), round: 1 })
  const install = (log: ReadonlyArray<ReturnType<typeof entry>>) => {
    const follower = new Replica(b, { log: Log.fromIterable(log) })
    follower.hear(a, Part({ ballot: ballot(3), image: leader.state.snapshot, index: 0, part: "x" }))
    return follower.log
  }
  expect(install([entry(1, "x"), entry(1, "y")])).toEqual(["1:y"])
  expect(install([entry(2, "w"), entry(2, "y")])).toEqual([])
})
