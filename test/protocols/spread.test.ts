/** Variants that change to whom accepts go. */
import { describe, expect, it } from "vitest"
import { Paxos } from "@synod/synod/protocols"
import { Address, type Output, runStep, send, violated } from "@synod/synod/role"
import { relayGroups } from "../../examples/relay-groups.ts"
import { thrifty } from "../../examples/thrifty-accepts.ts"
import { ballot, type Flight, id, options, Replicas } from "./log/Replicas.ts"

const routesOf = (flights: ReadonlyArray<Flight>) => flights.map(({ message, to }) => `${message._tag} to ${to}`)

describe("Relay groups", () => {
  const elected = () => {
    const replicas = new Replicas(relayGroups.makeReplica, "abcde")
    replicas.elect("a")
    return replicas
  }

  it("take one message from the leader per group, and answer with one", () => {
    const replicas = elected()
    replicas.propose("a", "x")
    expect(routesOf(replicas.flying)).toEqual(["Relay to b", "Relay to d"])
    replicas.deliver(({ to }) => to !== "a")
    expect(routesOf(replicas.flying)).toEqual(["GroupAccepted to a", "GroupAccepted to a"])
    replicas.deliver()
    expect(replicas.members.map((node) => replicas.state(node).chosen)).toEqual([1, 1, 1, 1, 1])
  })

  it("go on when both relays die", () => {
    const replicas = elected()
    const deliverToTheLiving = () => {
      replicas.deliver(({ to }) => to !== "b" && to !== "d")
      replicas.lose(() => true)
    }
    replicas.propose("a", "x")
    deliverToTheLiving()
    expect(replicas.state("a").chosen).toBe(0)
    for (let beat = 0; beat < 2; beat++) {
      replicas.fire("a", "Heartbeat")
      deliverToTheLiving()
    }
    expect(replicas.state("a").chosen).toBe(1)
    replicas.propose("a", "y")
    expect(routesOf(replicas.flying)).toEqual(["Relay to e"])
    deliverToTheLiving()
    expect(replicas.state("a").chosen).toBe(2)
  })

  it("also carry the slots that a new leader proposes again", () => {
    const replicas = elected()
    replicas.propose("a", "x")
    replicas.deliver(({ to }) => to !== "a")
    replicas.lose(() => true)
    replicas.stand("b")
    replicas.deliver(({ message }) => message._tag !== "Relay")
    expect(routesOf(replicas.flying)).toEqual(["Relay to a", "Relay to d"])
  })
})

it("Thrifty accepts go to one quorum, and to another once a member of it has died", () => {
  const replicas = new Replicas(thrifty.makeReplica, "abcde")
  replicas.elect("a")
  replicas.propose("a", "x")
  expect(routesOf(replicas.flying)).toEqual(["Accept to b", "Accept to c"])
  for (let beat = 0; beat < 2; beat++) {
    replicas.fire("a", "Heartbeat")
    replicas.deliver(({ to }) => to !== "b")
  }
  replicas.lose(() => true)
  replicas.propose("a", "y")
  expect(routesOf(replicas.flying)).toEqual(["Accept to c", "Accept to d"])
})

it("A proposer of Paxos sends its Accept by the rule `spread`, which sees who has promised", () => {
  const { makeRoles } = Paxos.variant({
    name: "thrifty-paxos",
    rules: () => ({
      *spread({ mode }, accept, { self }) {
        for (const node of Object.keys(mode.promises)) {
          yield* send({ ...self, node: id(node), role: "Acceptor" }, accept)
        }
      },
    }),
  })
  const roles = makeRoles({ size: 3, quorums: options(3).quorums, patience: Paxos.defaultTimeouts })
  const proposer = roles.find(({ name }) => name === "Proposer") ?? violated("Paxos has no proposer")
  const start = { self: Address.make(id("a"), "Proposer"), members: ["a", "b", "c"].map(id) }
  const promise = Paxos.Promise({ ballot: ballot(1, "a"), accepted: null })
  const outputs: Array<Output> = []
  let state = proposer.initial(start)
  for (const [node, message] of [["a", Paxos.Propose({ value: "x" })], ["a", promise], ["c", promise]] as const) {
    outputs.length = 0
    const step = { ...start, from: Address.make(id(node), "Acceptor"), outputs, randomInt: () => 0 }
    state = runStep(proposer, state, { _tag: "Message", message }, step)
  }
  expect(outputs.filter((output) => "message" in output)).toMatchObject([{ to: { node: "a" } }, { to: { node: "c" } }])
})
