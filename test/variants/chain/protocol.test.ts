import { describe, expect, it } from "vitest"
import { inMemory, LogConformance } from "../../../src/testing/conformance/mod.ts"
import { typed } from "../../../src/variants/chain.ts"
import { chain } from "../../../src/variants/mod.ts"
import { Replicas } from "../../protocols/log/Replicas.ts"

/** The chain a → b → c → d → e, with one command committed. */
const formed = () => {
  const servers = new Replicas(typed.makeReplica, "abcde")
  servers.elect("a")
  servers.propose("a", "x")
  servers.deliver()
  const without = (failed: string) => {
    servers.deliver(({ from, to }) => from !== failed && to !== failed)
    servers.lose(() => true)
  }
  return {
    servers,
    without,
    chainOf: (head: string) => head + servers.state(head).links.map(({ node }) => node).join(""),
    /** As many heartbeats as fit into an election timeout, and one more. */
    beat: (failed: string, times = 6) => {
      for (let beat = 0; beat < times; beat++) {
        servers.fire("a", "Heartbeat")
        without(failed)
      }
    },
  }
}

describe("Chain replication", () => {
  it("passes an update along each link once, and commits it when the tail acknowledges", () => {
    const { servers } = formed()
    servers.propose("a", "y")
    const hops: Array<string> = []
    for (let [next] = servers.flying; servers.state("a").chosen < 2; [next] = servers.flying) {
      expect(servers.flying).toHaveLength(1)
      hops.push(`${next?.from}${next?.to} ${next?.message._tag}`)
      servers.deliver((flight) => flight === next)
    }
    expect(hops).toEqual(["ab Pass", "bc Pass", "cd Pass", "de Pass", "ea Ack"])
  })

  it.each([["the tail", "e", "abcd"], ["a middle server", "c", "abde"], ["the head's successor", "b", "acde"]])(
    "waits for %s that has failed, then removes it and commits what was in flight",
    (_, failed, repaired) => {
      const { beat, chainOf, servers, without } = formed()
      servers.propose("a", "y")
      without(failed)
      beat(failed, 5)
      expect([chainOf("a"), servers.state("a").chosen]).toEqual(["abcde", 1])
      beat(failed, 1)
      expect([chainOf("a"), servers.state("a").chosen]).toEqual([repaired, 2])
    },
  )

  it("adds a server that returns at the tail, once it has caught up", () => {
    const { beat, chainOf, servers, without } = formed()
    beat("b")
    for (let command = 0; command < 12; command++) {
      servers.propose("a", `${command}`)
      without("b")
    }
    servers.fire("a", "Heartbeat")
    servers.deliver(({ message }) => message._tag !== "CatchUp")
    expect(chainOf("a")).toBe("acde")
    servers.deliver()
    expect(chainOf("a")).toBe("acdeb")
    expect(servers.log("b")).toEqual(servers.log("a"))
  })

  it("goes on under a new head, with what the failed one had passed on", () => {
    const { chainOf, servers, without } = formed()
    servers.propose("a", "y")
    servers.deliver(({ to }) => to === "b")
    servers.lose(() => true)
    servers.stand("b")
    without("a")
    expect(chainOf("b")).toBe("bcde")
    expect(servers.log("e")).toEqual(["1:x", "1:y", "2:"])
    expect(servers.state("b").chosen).toBe(3)
  })

  it("fills the gap that a lost message leaves, without a heartbeat", () => {
    const { servers } = formed()
    servers.propose("a", "y")
    servers.deliver(({ to }) => to === "b")
    servers.lose(() => true)
    servers.propose("a", "z")
    servers.deliver()
    expect(servers.state("a").chosen).toBe(3)
  })

  for (const { name, run } of LogConformance.tests(chain, [inMemory()])) it(`conforms: ${name}`, run)
})
