import { Schema } from "effect"
import { describe, expect, it } from "vitest"
import { LogParts } from "../../../src/protocols/mod.ts"
import { Log } from "../../../src/role/mod.ts"
import { Chosen, Suggest } from "../../../src/variants/mencius/messages.ts"
import { makeServer } from "../../../src/variants/mencius/server.ts"
import { indexOf } from "../../../src/variants/mencius/state.ts"
import { among, clientOf, type Flight, id, Replicas, slot, to } from "../../protocols/log/Replicas.ts"

const is = (tag: string) => ({ message }: Flight) => message._tag === tag

/** The servers a, b and c. A revoked block reaches four windows ahead, which is 12 slots. */
const three = (settings: Partial<LogParts.ReplicaOptions> = {}) => {
  const servers = new Replicas(makeServer, "abc", { window: 1, maxTransfer: 1, nonces: 1000, ...settings })
  /** Delivers these messages, and loses all others. */
  const only = (matches: (flight: Flight) => boolean) => {
    servers.deliver(matches)
    servers.lose(() => true)
  }
  return {
    servers,
    only,
    /** The decided slots, with a dash for a no-op. */
    decided: (name: string) => {
      const { chosen, log } = servers.state(name)
      return Log.slice(log, 0, chosen).map(({ commands }) => commands.join("") || "-").join(" ")
    },
    answers: (name: string) => servers.answers.filter(({ to }) => to.node === name).map(({ message }) => message),
    read: (name: string, request = 0) =>
      servers.ask(name, LogParts.ReadIndex({ client: clientOf(name), request, askedMs: 0 })),
    /** b revokes a, and decides a command per letter with c. */
    withoutA: (commands: string) => {
      servers.ask("b", LogParts.Suspect({ nodes: [id("a")] }))
      for (const command of commands) {
        servers.propose("b", command)
        only(among("b", "c"))
      }
    },
  }
}

describe("the rules of Mencius", () => {
  it("1: each server suggests a batch for its own slot, without phase 1", () => {
    const { decided, only, servers } = three()
    servers.propose("c", "z")
    servers.propose("b", "y")
    servers.propose("a", "w", "x")
    only(({ message }) => ["Suggest", "Accept", "Chosen"].includes(message._tag))
    expect(["a", "b", "c"].map(decided)).toEqual(["wx y z", "wx y z", "wx y z"])
  })

  it("2: a server skips its slots below a suggestion, and one message makes that known", () => {
    const { decided, servers } = three({ window: 2 })
    servers.propose("c", "x")
    servers.propose("c", "y")
    servers.deliver((flight) => !is("Skip")(flight))
    expect(decided("c")).toBe("")
    servers.deliver(to("c"))
    expect(decided("c")).toBe("- - x - - y")
  })

  it("2: a restart undoes neither a skip nor a suggestion", () => {
    const { only, servers } = three()
    servers.propose("c", "x")
    only(to("b"))
    servers.propose("b", "y")
    servers.crash("b")
    expect(indexOf(servers.state("b"))).toBe(7)
  })

  it("3: a server revokes the slots of an owner that holds up the log", () => {
    const { decided, only, servers } = three()
    servers.propose("b", "x")
    only(among("b", "c"))
    expect(decided("b")).toBe("")
    servers.fire("c", "Suspicion")
    only(among("b", "c"))
    expect(decided("b")).toBe("- x")
  })

  it("3: a revocation keeps suggestions that may be chosen, even if they need a message each", () => {
    const { decided, only, servers, withoutA } = three({ window: 3 })
    for (const command of "vwx") servers.propose("a", command)
    only((flight) => is("Suggest")(flight) && flight.to === "c")
    withoutA("y")
    servers.fire("b", "Heartbeat")
    only(among("b", "c"))
    expect(decided("c")).toBe("v y - w - - x")
  })

  it("3: a second revoker keeps the no-op of the first, although the owner reports its suggestion", () => {
    const { decided, only, servers } = three()
    servers.propose("a", "x")
    servers.propose("b", "y")
    servers.fire("b", "Suspicion")
    only((flight) => among("b", "c")(flight) && !is("Learn")(flight))
    expect([decided("b"), decided("c")]).toEqual(["- y", ""])
    servers.fire("c", "Suspicion")
    only(among("a", "c"))
    expect(decided("c")).toMatch(/^- y/)
  })

  it("3: revocation runs ahead in blocks, so later commands do not wait for it", () => {
    const { answers, only, servers, withoutA } = three()
    withoutA("x")
    let blocks = 0
    for (let command = 2; command <= 30; command++) {
      servers.propose("b", "y")
      servers.deliver((flight) => among("b", "c")(flight) && !is("Prepare")(flight))
      expect(answers("b")).toHaveLength(command)
      blocks += Number(servers.flying.some(is("Prepare")))
      only(among("b", "c"))
    }
    expect(blocks).toBe(10)
  })

  it("4: a wrongly suspected server suggests again behind the block, and is revoked no more", () => {
    const { answers, decided, servers, withoutA } = three()
    withoutA("y")
    servers.propose("a", "x")
    servers.deliver()
    servers.fire("a", "Heartbeat")
    servers.deliver()
    expect(decided("c")).toBe("- y - - - - - - - - - - x")
    expect(answers("a")).toMatchObject([{ _tag: "ProposalsDecided", slot: 12 }])
    expect(servers.state("b").revocations).toEqual([null, null, null])
  })

  it("finishes the revocation of its own slot when the revoker fails", () => {
    const { decided, only, servers } = three()
    servers.ask("b", LogParts.Suspect({ nodes: [id("a")] }))
    only(to("c"))
    servers.propose("a", "x")
    only(among("a", "c"))
    expect(decided("a")).toBe("")
    servers.fire("a", "Suspicion")
    only(among("a", "c"))
    expect(decided("a")).toBe("x")
  })
})

describe("Mencius beyond the paper", () => {
  it("takes turns by name, in whichever order a node lists the members", () => {
    expect(indexOf(new Replicas(makeServer, "cba").state("a"))).toBe(0)
  })

  it("repeats a lost suggestion once, however many probes were under way", () => {
    const { decided, servers } = three()
    servers.propose("a", "x")
    servers.lose(() => true)
    for (let beat = 0; beat < 3; beat++) servers.fire("a", "Heartbeat")
    servers.deliver((flight) => !is("Suggest")(flight))
    expect(servers.flying.map(({ to }) => to)).toEqual(["b", "c"])
    servers.deliver()
    expect(decided("c")).toBe("x")
  })

  it("fills all gaps after one probe, although no other server has decided those slots", () => {
    const { decided, only, servers } = three({ window: 3 })
    for (const [name, commands] of Object.entries({ a: "uwy", b: "vxz" })) {
      for (const command of commands) servers.propose(name, command)
    }
    only(({ message }) => ["Suggest", "Accept"].includes(message._tag))
    expect(["a", "b", "c"].map(decided)).toEqual(["u", "", ""])
    servers.fire("b", "Heartbeat")
    servers.deliver()
    expect(decided("b")).toBe("u v - w x - y z")
  })

  it("learns the slots of a silent owner from the others, which it asks in turn", () => {
    const { decided, only, servers } = three({ window: 4 })
    for (const command of "wxyz") servers.propose("a", command)
    only(({ message, to }) => !Schema.is(Chosen.schema)(message) || (message.slot === 0) === (to === "b"))
    expect(["b", "c"].map(decided)).toEqual(["w - -", ""])
    for (let beat = 0; beat < 3; beat++) {
      servers.fire("b", "Heartbeat")
      only(among("b", "c"))
    }
    expect(decided("b")).toBe("w - - x - - y - - z")
  })

  it("answers a read only after the commands that others have decided", () => {
    const { answers, only, read, servers } = three()
    servers.propose("a", "x")
    only(among("a", "b"))
    read("c")
    servers.deliver()
    expect(answers("c")).toEqual([])
    servers.fire("c", "Heartbeat")
    servers.deliver()
    expect(answers("c")).toEqual([LogParts.ReadAt({ slot: slot(1), requests: [0] })])
  })

  it("repeats a lost question for reads while its window is full", () => {
    const { answers, read, servers } = three()
    read("c")
    servers.lose(() => true)
    servers.fire("c", "Reads")
    servers.deliver()
    expect(answers("c")).toEqual([LogParts.ReadAt({ slot: slot(0), requests: [0] })])
  })

  it("does not count an answer to a read from before a restart", () => {
    const { answers, read, servers } = three()
    read("c", 0)
    servers.deliver(is("AskHorizon"))
    servers.crash("c")
    read("c", 1)
    servers.deliver(is("Horizon"))
    expect(answers("c")).toEqual([])
  })

  it("catches up by a snapshot, and does not suggest again what that may hold", () => {
    const { answers, decided, servers, withoutA } = three()
    servers.propose("a", "x")
    servers.deliver(to("c"))
    withoutA("yz")
    const parts = ["1", "2", "3"]
    for (const name of "bc") servers.ask(name, LogParts.Compact({ end: slot(3), parts }))
    servers.fire("a", "Heartbeat")
    servers.deliver()
    expect([...LogParts.Image.partsOf(servers.state("a"))]).toEqual(parts)
    expect(decided("a")).toBe("- z")
    expect(answers("a")).toEqual([LogParts.ProposalsUnresolved({ requests: [0] })])
  })

  it("bounds its window and its queue", () => {
    const { answers, servers } = three({ window: 2, maxPending: 1 })
    for (const command of "wxyz") servers.propose("a", command)
    expect(servers.flying.filter(to("b"))).toHaveLength(2)
    expect(answers("a")).toEqual([LogParts.ProposalRefused({ request: 0, reason: "Overloaded" })])
  })

  it("fills no long gap for a suggestion far ahead", () => {
    const { servers } = three()
    servers.receive("b", "a", Suggest({ slot: slot(3_000_000), commands: ["x"] }))
    expect(Log.length(servers.state("b").log)).toBeLessThan(100)
  })

  it("sends one message per peer when idle, which brings a server that has missed everything up to date", () => {
    const { decided, only, servers } = three()
    servers.propose("a", "x")
    only(among("a", "b"))
    servers.fire("a", "Heartbeat")
    expect(servers.flying).toHaveLength(2)
    servers.deliver(is("Idle"))
    expect(servers.flying).toEqual([])
    servers.fire("c", "Heartbeat")
    servers.deliver()
    expect(decided("c")).toBe("x")
  })
})
