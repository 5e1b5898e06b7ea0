/** Scripted recoveries. Those with a validation take five replicas, whose worlds are too large to finish. */
import { describe, expect, it } from "@effect/vitest"
import { singleBallot } from "../../../examples/strawmen.ts"
import { GenericProtocol } from "../../../src/protocols/mod.ts"
import { defaultTimeouts } from "../../../src/protocols/Timeouts.ts"
import { type Message, NodeId, type Output, Quorum, type Role, runStep } from "../../../src/role/mod.ts"
import { names } from "../../../src/testing/campaign/watchedCluster.ts"
import { initial, instanceAt, type State } from "../../../src/variants/epaxos/state.ts"
import { epaxos } from "../../../src/variants/mod.ts"

const addressOf = (node: string) => ({ node: NodeId.NodeId.make(node), role: "Replica", instance: "" })

const [x, y] = [0, 1]

/** a has submitted x, b has submitted y, and no message has arrived. A string such as "ac" names several nodes. */
const duel = (protocol: GenericProtocol.GenericProtocol = epaxos, size = 5) => {
  const members = names(size)
  const options = { ...GenericProtocol.totalOrder, size, quorums: Quorum.majority(size), patience: defaultTimeouts }
  const role = protocol.makeRoles(options)[0] as Role.Role<State>
  const states = new Map<string, State>(members.map((node) => [node, initial()]))
  const packets = new Set<{ from: string; to: string; message: Message.Any & { id?: number } }>()
  const step = (node: string, stimulus: Role.Stimulus, from = node) => {
    const outputs: Array<Output> = []
    const context = { self: addressOf(node), from: addressOf(from), members, outputs, randomInt: () => 0 }
    states.set(node, runStep(role, states.get(node)!, stimulus, context))
    for (const output of outputs) {
      if (output._tag !== "Send" && output._tag !== "Broadcast") continue
      const receivers = output._tag === "Send" ? [output.to.node] : members.filter((other) => other !== node)
      for (const to of receivers) packets.add({ from: node, to, message: output.message })
    }
  }
  const deliver = (id: number, among: string, tags = /./) => {
    for (const packet of packets) {
      const { from, message, to } = packet
      if (message.id !== id || !among.includes(from) || !among.includes(to) || !tags.test(message._tag)) continue
      packets.delete(packet)
      step(to, { _tag: "Message", message }, from)
    }
  }
  /** The first node recovers the instance with the others, up to its `Accept`. */
  const recover = (id: number, among: string) => {
    const node = among[0]!
    states.set(node, { ...states.get(node)!, stalled: [id] })
    step(node, { _tag: "Timer", name: "Recover" })
    deliver(id, among, /Recover|Validate/)
  }
  const held = (node: string, id: number) => {
    const { phase, value } = instanceAt(states.get(node)!, id)
    return `${phase} ${value.command?.id ?? "nop"} [${value.deps}]`
  }
  const submit = (node: string, id: string) =>
    step(node, { _tag: "Message", message: GenericProtocol.Submit({ command: { id, operation: null } }) })
  submit("a", "x")
  submit("b", "y")
  return { deliver, recover, held, step, submit, packets }
}

describe("a recovery of EPaxos", () => {
  it("keeps a proposal without rivals, and makes later commands depend on it", () => {
    const { deliver, held, recover } = duel()
    deliver(x, "ac")
    recover(x, "cde")
    deliver(y, "bde")
    expect([held("c", x), held("b", y)]).toEqual(["accepted x []", "committed y [0]"])
  })

  it("gives up a proposal that a committed command has overlooked", () => {
    const { deliver, held, recover } = duel()
    deliver(x, "ac")
    deliver(y, "bde")
    recover(x, "cbd")
    expect(held("c", x)).toBe("accepted nop []")
  })

  it("gives up a proposal whose fast quorum would need the owner of a rival", () => {
    const { deliver, held, recover } = duel()
    deliver(x, "ac")
    deliver(y, "bd")
    recover(x, "cde")
    expect(held("c", x)).toBe("accepted nop []")
  })

  it("waits for a rival, and keeps what the fast path has committed", () => {
    const { deliver, held, recover } = duel()
    deliver(x, "ace", /PreAccept/)
    recover(x, "cbd")
    expect([held("a", x), held("c", x)]).toEqual(["committed x []", "preaccepted x []"])
    deliver(y, "bcd")
    expect(held("c", x)).toBe("accepted x []")
  })

  it.each([
    ["the rival commits without it", y, "bcde"],
    ["its owner votes late", x, "ac"],
  ])("waits for a rival, and gives up the proposal if %s", (_, id, among) => {
    const { deliver, held, recover } = duel()
    deliver(x, "ac")
    deliver(y, "bde", /PreAccept$/)
    recover(x, "cbd")
    expect(held("c", x)).toBe("preaccepted x []")
    deliver(id, among)
    expect(held("c", x)).toBe("accepted nop []")
  })

  it("yields to a recovery that waits for it with more supporters", () => {
    const { deliver, held, recover } = duel()
    deliver(x, "acd", /PreAccept$/)
    deliver(y, "be")
    recover(x, "cde")
    recover(y, "eac")
    expect([held("c", x), held("e", y)]).toEqual(["preaccepted x []", "preaccepted y []"])
    deliver(x, "ce", /Waiting/)
    deliver(y, "cde")
    expect([held("c", x), held("e", y)]).toEqual(["accepted x []", "committed nop []"])
  })

  it("takes on one instance while no majority answers, and then all the others", () => {
    const { deliver, packets, step, submit } = duel()
    const timeOut = () => {
      packets.clear()
      step("a", { _tag: "Timer", name: "Recover" })
      return [...new Set([...packets].map(({ message }) => message.id))]
    }
    for (const id of ["v", "w"]) submit("a", id)
    expect([timeOut(), timeOut()]).toEqual([[x], [x]])
    deliver(x, "abc")
    expect(timeOut()).toEqual([5, 10])
  })
})

it.each(
  [
    ["two ballots keep", epaxos, "committed nop []"],
    ["a single ballot loses", singleBallot, "committed x [1]"],
  ] as const,
)("%s a chosen value, in a run without a delegate or a tie of ballots", (_, protocol, outcome) => {
  const { deliver, held, packets, recover } = duel(protocol, 3)
  deliver(x, "ab", /PreAccept/)
  expect(held("a", x)).toBe("accepted x [1]")
  recover(x, "bc")
  deliver(x, "bc", /Accept/)
  expect(held("b", x)).toBe("committed nop []")
  // Two attempts that reach nobody raise the promise of a above the ballot of the no-op.
  recover(x, "a")
  recover(x, "a")
  packets.clear()
  recover(x, "ac")
  deliver(x, "ac")
  expect(held("a", x)).toBe(outcome)
})
