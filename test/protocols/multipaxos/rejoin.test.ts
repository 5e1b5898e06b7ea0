import { expect, it } from "vitest"
import { Log } from "../../../src/model/mod.ts"
import { Confirm, Heartbeat, Propose } from "../../../src/protocols/log/messages.ts"
import { Accept, Prepare, Rejoin, Rejoined } from "../../../src/protocols/multipaxos/messages.ts"
import { among, ballot, clientOf, Cluster, slot, tagged, to } from "./Cluster.ts"

const commands = ["p", "q", "r", "s", "t", "u", "v", "w"]

/** Replica a leads, and all have decided these commands. Then c loses its disk. */
const wiped = (settings = {}): Cluster => {
  const cluster = new Cluster("abc", settings)
  cluster.elect("a")
  for (const command of commands) {
    cluster.propose("a", command)
    cluster.deliver()
  }
  cluster.forget()
  cluster.wipe("c")
  return cluster
}

it("a replica that has lost its disk asks all others what it may have promised and accepted, until all have answered", () => {
  const cluster = wiped()
  const question = Rejoin({ nonce: 0, first: slot(0) })
  const asked = [{ from: "c", to: "a", message: question }, { from: "c", to: "b", message: question }]
  expect(cluster.flying).toEqual(asked)
  expect(cluster.events("c")).toContainEqual({ _tag: "VoteLost" })
  cluster.lose(() => true)
  cluster.fire("c", "Rejoin")
  expect(cluster.flying).toEqual(asked)
})

it("a replica that rejoins does not promise, accept, confirm or stand, and answers no other that rejoins", () => {
  const cluster = wiped()
  cluster.lose(() => true)
  const b = ballot(7, "b")
  cluster.receive(
    "c",
    "b",
    Prepare({ ballot: b, first: slot(0) }),
    Accept({ ballot: b, slot: slot(0), commands: ["x"], chosen: slot(0) }),
    Confirm({ ballot: b, chosen: slot(0), round: 0 }),
    Rejoin({ nonce: 1, first: slot(0) }),
  )
  cluster.fire("c", "Election")
  expect(cluster.flying).toEqual([])
  expect(Log.length(cluster.state("c").log)).toBe(0)
  expect(cluster.state("c").mode._tag).toBe("Rejoining")
})

it("a replica that rejoins learns what is chosen, and forwards its clients' requests", () => {
  const cluster = wiped()
  cluster.lose(tagged("Rejoin"))
  cluster.fire("a", "Heartbeat")
  cluster.deliver()
  expect(cluster.state("c")).toMatchObject({ chosen: commands.length, whole: false })
  cluster.propose("c", "new")
  expect(cluster.flying.map(({ message, to }) => [to, message])).toEqual([
    ["a", Propose({ client: clientOf("c"), request: 0, command: "new" })],
  ])
})

it("a replica that rejoins takes over the highest promise and the highest entries that the others report", () => {
  const cluster = new Cluster("abc")
  cluster.wipe("c")
  const entry = (round: number, node: string, command: string) => ({ ballot: ballot(round, node), commands: [command] })
  const answer = (promised: ReturnType<typeof ballot>, ...entries: ReadonlyArray<ReturnType<typeof entry>>) =>
    Rejoined({ nonce: 0, promised, first: slot(0), entries, hasMore: false })
  cluster.receive("c", "a", answer(ballot(3, "a"), entry(3, "a", "x"), entry(1, "b", "y")))
  expect(cluster.state("c").whole).toBe(false)
  cluster.receive("c", "b", answer(ballot(2, "b"), entry(1, "a", "z"), entry(2, "b", "w"), entry(2, "b", "v")))
  expect(cluster.state("c")).toMatchObject({ whole: true, promised: ballot(3, "a"), mode: { _tag: "Follower" } })
  expect([...cluster.state("c").log]).toEqual([entry(3, "a", "x"), entry(2, "b", "w"), entry(2, "b", "v")])
  expect(cluster.events("c").at(-1)).toEqual({ _tag: "VoteRegained" })
  expect(cluster.timers("c")).toEqual(["Election"])
})

it("a replica that has rejoined votes: with its vote alone, a leader decides", () => {
  const cluster = wiped({ maxTransfer: 99 })
  cluster.deliver()
  cluster.forget()
  cluster.propose("a", "new")
  cluster.deliver(among("a", "c"))
  expect(cluster.state("a").chosen).toBe(commands.length + 1)
})

it("a replica that has rejoined reports decisions that needed its former vote, if the next leader lacks them", () => {
  const cluster = new Cluster("abc")
  cluster.elect("a")
  cluster.propose("a", "x")
  cluster.deliver(among("a", "c"))
  cluster.lose(() => true)
  cluster.wipe("c")
  cluster.deliver()
  cluster.stand("b")
  cluster.deliver(among("b", "c"))
  expect(cluster.events("b")).toContainEqual({ _tag: "Decided", slot: 0, commands: ["x"] })
})

it("a repeated answer counts once, and one to an earlier question or from a stranger does not count", () => {
  const cluster = new Cluster("abc")
  cluster.wipe("c")
  const answer = Rejoined({ nonce: 0, promised: ballot(1, "a"), first: slot(0), entries: [], hasMore: false })
  cluster.receive("c", "a", answer, answer)
  cluster.receive("c", "b", Rejoined({ ...answer, nonce: 1 }))
  cluster.receive("c", "z", answer)
  expect(cluster.state("c").whole).toBe(false)
  cluster.receive("c", "b", answer)
  expect(cluster.state("c").whole).toBe(true)
})

it("a replica that lags far behind and has no leader gets no answer: it learns first, and then asks again from there", () => {
  const cluster = wiped({ maxTransfer: 4 })
  cluster.deliver()
  expect(cluster.state("c").whole).toBe(false)
  cluster.fire("a", "Heartbeat")
  cluster.deliver()
  cluster.fire("c", "Rejoin")
  expect(cluster.flying.filter(to("b")).map(({ message }) => message)).toEqual([
    Rejoin({ nonce: 0, first: slot(commands.length), learns: true }),
  ])
  cluster.deliver()
  expect(cluster.state("c")).toMatchObject({ whole: true, chosen: commands.length })
})

/** Replica c follows a, and has learned nothing. Both answers have left out all chosen slots. */
const answeredEarly = (): Cluster => {
  const cluster = wiped({ maxTransfer: 4 })
  cluster.fire("a", "Heartbeat")
  cluster.deliver(tagged("Confirm"))
  cluster.lose(() => true)
  cluster.fire("c", "Rejoin")
  cluster.deliver()
  expect(cluster.state("c")).toMatchObject({ whole: false, chosen: 0, mode: { answered: ["a", "b"] } })
  return cluster
}

const heartbeatOf = (chosen: number, round = 1) =>
  Confirm({ ballot: ballot(round, "a"), chosen: slot(chosen), round: -1 })

it("a replica whose answers leave out chosen slots votes once it has learned them, although more are chosen by then", () => {
  const cluster = answeredEarly()
  cluster.receive("c", "a", heartbeatOf(commands.length))
  expect(cluster.state("c").whole).toBe(false)
  cluster.deliver()
  cluster.receive("c", "a", heartbeatOf(commands.length + 50))
  expect(cluster.state("c")).toMatchObject({ whole: true, chosen: commands.length })
})

it.each([
  ["is gone", ["a", "b"], (cluster: Cluster) => cluster.fire("c", "Election")],
  [
    "does not know those slots to be chosen",
    ["a", "b"],
    (cluster: Cluster) => cluster.receive("c", "a", heartbeatOf(0)),
  ],
  ["has more for it", [], (cluster: Cluster) => cluster.receive("c", "a", heartbeatOf(1), heartbeatOf(0, 0))],
])("such a replica whose leader %s asks %j again", (_, asked, happen) => {
  const cluster = answeredEarly()
  happen(cluster)
  cluster.fire("c", "Rejoin")
  expect(cluster.flying.filter(tagged("Rejoin")).map(({ to }) => to)).toEqual(asked)
})

it("a replica that crashes before it has rejoined still has no vote after the restart", () => {
  const cluster = wiped({ maxTransfer: 99 })
  cluster.deliver(to("a"))
  cluster.lose(() => true)
  cluster.crash("c")
  expect(cluster.state("c").mode).toMatchObject({ _tag: "Rejoining", answered: [] })
  cluster.deliver()
  cluster.crash("c")
  expect(cluster.state("c").mode).toMatchObject({ _tag: "Follower" })
})

it("two replicas that have lost their disks do not answer each other, so neither rejoins", () => {
  const cluster = wiped({ maxTransfer: 99 })
  cluster.wipe("b")
  cluster.deliver()
  expect([cluster.state("b").whole, cluster.state("c").whole]).toEqual([false, false])
})

it("a replica that rejoins gives up a silent leader, and follows another", () => {
  const cluster = wiped()
  cluster.lose(() => true)
  cluster.receive("c", "a", Heartbeat({ ballot: ballot(1, "a"), chosen: slot(0) }))
  cluster.outputs("c")
  cluster.fire("c", "Election")
  expect(cluster.events("c")).toEqual([{ _tag: "Leaderless" }])
  cluster.receive("c", "b", Heartbeat({ ballot: ballot(2, "b"), chosen: slot(0) }))
  expect(cluster.events("c")).toEqual([{ _tag: "Following", ballot: ballot(2, "b") }])
})

it("a replica that is told to rejoin but finds data on its disk votes as before", () => {
  const cluster = new Cluster("abc", { rejoin: true })
  expect(cluster.state("a").mode._tag).toBe("Rejoining")
  const old = new Cluster("abc")
  old.elect("a")
  const { role } = cluster
  const state = old.state("b")
  const start = role.handle(state, { _tag: "Start" }, {
    self: clientOf("b", role.name),
    members: old.members,
    from: clientOf("b", role.name),
  })
  let result = start?.next()
  while (result?.done === false) result = start?.next()
  expect(result?.value).toMatchObject({ whole: true, mode: { _tag: "Follower" } })
})

it("a replica asks for a long answer part by part, and has rejoined with the last one", () => {
  const cluster = new Cluster("abc", { maxTransfer: 2 })
  cluster.elect("a")
  cluster.propose("a", ...commands)
  cluster.deliver(to("b"))
  cluster.lose(() => true)
  cluster.wipe("c")
  cluster.deliver(among("a", "c"))
  expect([...cluster.state("c").log]).toEqual([])
  cluster.deliver((flight) => flight.to === "b")
  const [first] = cluster.flying
  expect(first?.message).toMatchObject({ _tag: "Rejoined", first: 0, hasMore: true, entries: { length: 2 } })
  cluster.deliver(to("c"))
  expect(cluster.flying.map(({ message }) => message)).toEqual([Rejoin({ nonce: 0, first: slot(2) })])
  expect(cluster.state("c").whole).toBe(false)
  cluster.deliver()
  expect(cluster.state("c").whole).toBe(true)
  expect([...cluster.state("c").log].flatMap((entry) => entry.commands)).toEqual(commands)
})

it("a replica that rejoins keeps its leader if the answers name no higher ballot", () => {
  const cluster = wiped({ maxTransfer: 99 })
  cluster.receive("c", "a", Heartbeat({ ballot: ballot(1, "a"), chosen: slot(0) }))
  cluster.deliver()
  expect(cluster.state("c")).toMatchObject({ whole: true, mode: { _tag: "Follower", leader: "a" } })
})

it("a replica keeps the answers that leave out nothing, with or without a leader", () => {
  const cluster = wiped({ maxTransfer: 99 })
  cluster.deliver(among("a", "c"))
  cluster.lose(() => true)
  cluster.fire("c", "Rejoin")
  expect(cluster.flying.map(({ to }) => to)).toEqual(["b"])
})
