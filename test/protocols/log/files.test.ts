/** A checkpoint that travels as files, step by step. The leader sends it, and c receives it. */
import { describe, expect, it } from "@effect/vitest"
import { Effect, Struct } from "effect"
import { vi } from "vitest"
import { under } from "../../../src/model/RowStore.ts"
import * as Image from "../../../src/protocols/log/Image.ts"
import { Compact } from "../../../src/protocols/log/messages.ts"
import type { ReplicaOptions, WithFiles } from "../../../src/protocols/log/settings.ts"
import { multiPaxos } from "../../../src/protocols/multipaxos/mod.ts"
import { raft } from "../../../src/protocols/raft/mod.ts"
import { Fetch } from "../../../src/protocols/reconfiguration/state.ts"
import { viewstamped } from "../../../src/protocols/viewstamped/mod.ts"
import { MemoryEngine } from "../../../src/storage/rows/Engine.ts"
import { Stores } from "../../../src/storage/rows/Store.ts"
import { announcing, Nodes, viewOf } from "../reconfiguration/Nodes.ts"
import { among, type Flight, Replicas, slot } from "./Replicas.ts"

const own = ["x", "y", "z"]

/** The sender's disk, with a checkpoint of several chunks. */
const from = new Stores(new MemoryEngine(Effect.void))
const store = from.open()
for (const key of ["1:a", "1:b", "1:c"]) store.set(key, key.repeat(20_000), 0)
const attachment = await Effect.runPromise(store.checkpoint("c"))

/** A new disk for the receiver, and the settings that lead to both. */
const makeDisks = () => {
  const engine = new MemoryEngine(Effect.void)
  const disks = { attachment, engine, to: new Stores(engine) }
  const settings: Partial<ReplicaOptions> & WithFiles = {
    readAttached: (name, index) => from.part(name, index),
    attachedFiles: {
      offer: (name) => from.files.offer(name),
      chunk: (...request) => from.files.chunk(...request),
      receive: (...request) => disks.to.files.receive(...request),
    },
  }
  const rows = Array.from({ length: attachment.parts }, (_, index) => from.part("c", index))
  const hasAll = () => expect(disks.to.open("c").scan(under(""), 9, false)).toEqual(store.scan(under(""), 9, false))
  return Object.assign(disks, { settings, rows, hasAll })
}

describe.each([multiPaxos, raft, viewstamped])("$name", ({ engineOf }) => {
  const start = () => {
    const disks = makeDisks()
    const cluster = new Replicas((options) => engineOf(options).role, "abc", { ...disks.settings, nonces: 1000 })
    /** In Viewstamped Replication, the members lead in turn. */
    const elect = () => {
      const leader = () => ["a", "b"].find((name) => cluster.state(name).mode._tag === "Leader")
      while (leader() === undefined) {
        cluster.stand("a")
        cluster.deliver(among("a", "b"))
      }
      return String(leader())
    }
    let leader = elect()
    cluster.propose(leader, "x")
    cluster.deliver(among("a", "b"))
    cluster.lose(() => true)
    const end = cluster.state(leader).chosen
    cluster.fire(leader, "Heartbeat")
    cluster.deliver(among("a", "b"))
    for (const name of "ab") cluster.ask(name, Compact({ end, parts: own, attachment, dropsAll: true }))
    const crashSender = () => {
      for (const name of "ab") cluster.crash(name)
      leader = elect()
    }
    /** Delivers so many messages, each as whatever the link makes of it, with a heartbeat whenever none is left. */
    const run = (steps: number, link = ({ message }: Flight) => [message]) => {
      for (; steps > 0 && cluster.state("c").chosen < end; steps--) {
        const flight = cluster.flying.shift()
        if (flight === undefined) cluster.fire(leader, "Heartbeat")
        else cluster.receive(flight.to, flight.from, ...link(flight))
      }
      return steps
    }
    const hasFiles = () => {
      expect(cluster.state("c").snapshot).toEqual(cluster.state(leader).snapshot)
      expect(Image.partsOf(cluster.state("c"))).toEqual(own)
      disks.hasAll()
    }
    const hasRows = () => {
      expect(Image.partsOf(cluster.state("c")).join() === [...own, ...disks.rows].join()).toBe(true)
      expect([cluster.state("c").snapshot.attachment, disks.engine.checkpoints]).toEqual([undefined, []])
    }
    return { cluster, crashSender, disks, hasFiles, hasRows, run }
  }

  it("a follower gets the files, also if it crashes at any point", () => {
    const steps = 1000 - start().run(1000)
    for (let before = 0; before <= steps; before++) {
      const { cluster, disks, hasFiles, run } = start()
      run(before)
      cluster.crash("c")
      disks.to = new Stores(disks.engine)
      run(1000)
      hasFiles()
    }
  })

  it("a follower goes on with its files if their sender crashes at any point", () => {
    const steps = 1000 - start().run(1000)
    for (let before = 0; before < steps; before += 2) {
      const { crashSender, disks: { engine }, hasFiles, run } = start()
      using stage = vi.spyOn(engine, "stage")
      run(before)
      crashSender()
      run(1000)
      hasFiles()
      expect(stage).toHaveBeenCalledOnce()
    }
  })

  it("a follower asks again for a chunk that is damaged or short, and ignores one that is repeated or late", () => {
    const { hasFiles, run } = start()
    const seen: Array<Flight["message"]> = []
    run(1000, ({ message }) => {
      const part = "part" in message ? String(message.part) : ""
      if (!part.includes(" ")) return [message]
      const harmed = [part.slice(0, -4), `${part.slice(0, -9)}!${part.slice(-8)}`, "", part][seen.length % 4]
      seen.unshift(message)
      return harmed === part ? [message, ...seen] : [Object.assign({}, message, { part: harmed })]
    })
    expect(seen.length).toBeGreaterThan(16)
    hasFiles()
  })

  it("a follower with another format asks for the rows, and says why", () => {
    const { cluster, disks, hasRows, run } = start()
    Object.assign(disks.engine, { format: "paper" })
    run(1000)
    hasRows()
    expect(cluster.events("c").filter(({ _tag }) => _tag === "SnapshotRefused")).toMatchObject([
      { ofFiles: "they are of memory, and this node has paper" },
    ])
  })

  it("a follower that cannot open the files asks for the rows", () => {
    const { disks: { engine }, hasRows, run } = start()
    const stage = engine.stage.bind(engine)
    engine.stage = (name) => ({ ...stage(name), read: () => expect.fail("damaged") })
    run(1000)
    hasRows()
  })

  it.each([0, 2])("rows travel once a node is of an earlier release, which ignores the new fields (%i)", (chunks) => {
    const { cluster, hasRows, run } = start()
    while ((cluster.state("c").incoming?.files?.next ?? 0) < 40_000 * chunks) run(1)
    const older = (key: string, value: unknown) => key === "position" ? undefined : value
    run(1000, ({ message }) => {
      const known = JSON.parse(JSON.stringify(message, older))
      return [chunks === 0 ? Struct.omit(known, ["offer"]) : known]
    })
    hasRows()
  })
})

it("a learner that has all files, and crashes before it installs them, gets them again", () => {
  const disks = makeDisks()
  const nodes = new Nodes(disks.settings).join("b", viewOf(2, 6, "abc", "d"))
  nodes.ask("b", Compact({ end: slot(4), parts: own, attachment: disks.attachment }))
  nodes.receive("d", "b", announcing(2, 6))
  nodes.deliver((flight) => among("b", "d")(flight) && flight.message._tag !== "FetchedSlots")
  expect(disks.engine.checkpoints).toEqual(["c"])
  nodes.lose(() => true)
  nodes.crash("d")
  disks.to = new Stores(disks.engine)
  // As a node does at its start.
  Effect.runSync(disks.to.keepOnly(undefined))
  nodes.receive("d", "b", announcing(2, 6))
  expect(nodes.flying.filter(({ message }) => message._tag === Fetch.tag)).toMatchObject([{ message: { first: 0 } }])
  nodes.deliver(among("b", "d"))
  expect(nodes.state("d")).toMatchObject({ chosen: 6, snapshot: { attachment: disks.attachment } })
  disks.hasAll()
})
