import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { Log, NodeId, Slot } from "../../../src/model/mod.ts"
import { Confirm, Confirmed, Propose, settle } from "../../../src/protocols/log/mod.ts"
import { Append, Appended } from "../../../src/protocols/log/ordered/mod.ts"
import { Prepare } from "../../../src/protocols/paxos/messages.ts"
import { Paxos } from "../../../src/protocols/primary-backup/Decree.ts"
import { makeMember } from "../../../src/protocols/primary-backup/Member.ts"
import { NewView, StartView, WrongView } from "../../../src/protocols/primary-backup/messages.ts"
import { type Output, runStep } from "../../../src/role/mod.ts"
import { Actor, address, to } from "../Actor.ts"

const settings = Effect.runSync(settle({ phase1: 1, phase2: 2 }))
const role = makeMember({ ...settings, ackEarly: false, pingMs: 100, backups: 1, missedPings: 5 })
const [a, b] = [{ node: NodeId.NodeId.make("a"), disk: 1 }, { node: NodeId.NodeId.make("b"), disk: 1 }]
const fromA = `${role.name}@a`
const [zero, one] = [Slot.Slot.make(0), Slot.Slot.make(1)]
const ballot = { round: 2, node: a.node }
const append = Append({ ballot, first: zero, round: 0, entries: [{ ballot, commands: ["x"] }], chosen: zero })
const prepare = (instance: number, round = 2) => Paxos({ instance, message: Prepare({ ballot: { ...ballot, round } }) })

/** `b` in view 2, which began with one entry in the log of `a`. */
const backup = (named = b) => {
  const actor = new Actor(role, "b", ["a", "b"])
  actor.restarts()
  actor.hears(fromA, StartView({ view: { number: 2, primary: a, backups: [named] }, start: one }))
  return actor
}

it("a backup confirms reads only once it has the whole state", () => {
  const server = backup()
  const confirm = Confirm({ ballot, chosen: zero, round: 0 })
  expect(server.hears(fromA, confirm)).toContainEqual(to(fromA, Confirmed({ ballot, round: -1 })))
  expect(server.hears(fromA, append)).toContainEqual(to(fromA, Appended({ ballot, end: one })))
  expect(server.hears(fromA, confirm)).toContainEqual(to(fromA, Confirmed({ ballot, round: 0 })))
})

it("a backup takes nothing from the primary of an old view, even after a restart", () => {
  const server = backup()
  const view = { number: 3, primary: a, backups: [b] }
  server.hears(fromA, StartView({ view, start: zero }))
  server.restarts()
  expect(server.hears(fromA, append)).toEqual([to(fromA, WrongView({ view }))])
  expect(Log.length(server.state.log)).toBe(0)
})

it("a primary refuses forwarded requests of any view", () => {
  const server = backup()
  const view = { number: 3, primary: b, backups: [a] }
  server.hears(fromA, NewView({ view }))
  for (const round of [2, 3, 4]) {
    expect(server.hears(fromA, { ...append, ballot: { ...ballot, round } })).toEqual([to(fromA, WrongView({ view }))])
  }
})

it("a primary's entries wait for its sync until an answer shows that its view is on the disk", () => {
  const server = backup()
  const leavesEarly = (request: number) => {
    server.hears("Client@b", Propose({ client: address("Client@b"), request, command: "x" }))
    const [{ members, self, state }, outputs] = [server, new Array<Output>()]
    server.state = runStep(role, state, { _tag: "Drained" }, { self, members, from: self, outputs, randomInt: () => 0 })
    return outputs.flatMap((one) => "message" in one && one.message._tag === "Append" ? [one.beforeSync] : [])
  }
  server.hears(fromA, NewView({ view: { number: 3, primary: b, backups: [a] } }))
  expect(leavesEarly(0)).toEqual([false])
  server.hears(fromA, Appended({ ballot: { round: 3, node: b.node }, end: one }))
  expect(leavesEarly(1)).toEqual([true])
})

it("a node on a new disk neither acknowledges nor votes for its old one", () => {
  const server = backup({ ...b, disk: 7 })
  expect([...server.hears(fromA, append), ...server.hears(fromA, prepare(3))]).toEqual([])
})

it("a member votes on the next view only, and keeps its promise over a restart", () => {
  const member = backup()
  expect([...member.hears(fromA, prepare(2)), ...member.hears(fromA, prepare(4))]).toEqual([])
  expect(member.hears(fromA, prepare(3))).toMatchObject([{ message: { message: { _tag: "Promise" } } }])
  member.restarts()
  expect(member.hears(fromA, prepare(3, 1))).toMatchObject([{ message: { message: { _tag: "Nack" } } }])
})
