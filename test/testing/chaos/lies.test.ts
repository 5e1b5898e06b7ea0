/** The parts of a lying process, and the way to its twin. */
import { connect, createServer } from "node:net"
import { describe, expect, it } from "@effect/vitest"
import { Effect, Random } from "effect"
import type { Keys } from "../../../src/model/Keys.ts"
import { NodeId } from "../../../src/model/NodeId.ts"
import * as Signed from "../../../src/model/Signed.ts"
import { twinOf } from "../../../src/model/twin.ts"
import type { Envelope } from "../../../src/network/Network.ts"
import { Answered, AskStatus, Query, type Request, type Response } from "../../../src/replicated/wire/messages.ts"
import { Attested, statements, Submit } from "../../../src/replicated/wire/signed.ts"
import { Addresses, clustersOf, freePorts, hostname } from "../../../src/testing/chaos/Addresses.ts"
import { format, type Report } from "../../../src/testing/chaos/Chaos.ts"
import { refusal, withLies } from "../../../src/testing/chaos/draw.ts"
import { undecidedBy } from "../../../src/testing/chaos/lies/Liars.ts"
import { lyingConnect, lyingNetwork } from "../../../src/testing/chaos/lies/network.ts"
import * as Orders from "../../../src/testing/chaos/lies/orders.ts"
import * as Links from "../../../src/testing/chaos/Links.ts"
import { Dice } from "../../../src/testing/faults/Dice.ts"
import { simulatedKeys } from "../../../src/testing/simulation/World.ts"

const [a, b, c, d] = [NodeId.make("a"), NodeId.make("b"), NodeId.make("c"), NodeId.make("d")]
const nodes = [a, b, c, d]

const counter = () => {
  const counts = { ...Orders.none }
  return { counts, count: (kind: keyof Orders.Counts) => void counts[kind]++ }
}

describe("The network of a lying process", () => {
  const at = (node: NodeId) => ({ node, role: "Voter", instance: "" })
  const vote = Signed.make(simulatedKeys(a), { _tag: "Vote", slot: 7 })

  /** Node a hears from b, and then sends a signed vote to itself, b and c, ten times. */
  const sentUnder = Effect.fnUntraced(function* (orders: Orders.Orders) {
    const { count, counts } = counter()
    const sent: Array<Envelope> = []
    const network = lyingNetwork(
      {
        send: (envelope) => void sent.push(envelope),
        attach: (_, deliver) => Effect.sync(() => deliver({ from: at(b), to: at(a), message: { _tag: "Ping" } })),
      },
      { nodes, keys: simulatedKeys(a), dice: new Dice(yield* Random.Random) },
      () => orders,
      count,
    )
    yield* network.attach(a, () => {})
    for (let round = 0; round < 10; round++) {
      for (const to of [a, b, c]) network.send({ from: at(a), to: at(to), message: vote })
    }
    return { counts, sent, lies: sent.filter(({ message }) => JSON.stringify(message) !== JSON.stringify(vote)) }
  }, Random.withSeed(1))

  it.effect("tells the truth without orders", () =>
    Effect.gen(function* () {
      const { counts, lies, sent } = yield* sentUnder({ isTwin: false, faults: [] })
      expect([sent.length, lies, counts]).toEqual([30, [], Orders.none])
    }))

  it.effect("changes messages to peers, signs them again, and counts those that differ", () =>
    Effect.gen(function* () {
      const faults = [{ _tag: "Equivocate", node: a, likelihood: 0.8 } as const]
      const { counts, lies } = yield* sentUnder({ isTwin: false, faults })
      expect(counts).toEqual({ ...Orders.none, changed: lies.length })
      expect(new Set(lies.map(({ to }) => to.node))).toEqual(new Set([b, c]))
      expect(lies.some(({ message }) => Signed.is(message) && Signed.isValid(simulatedKeys(b), message))).toBe(true)
    }))

  it.effect("counts replays, and what a twin says to the peers that talk to it", () =>
    Effect.gen(function* () {
      const { counts, sent } = yield* sentUnder({ isTwin: true, faults: [{ _tag: "Resend", node: a, likelihood: 1 }] })
      expect([sent.length, counts]).toEqual([50, { ...Orders.none, resent: 20, ofTwins: 10 }])
    }))
})

describe("The replica of a lying process", () => {
  const truth = Answered({ id: 1, exit: { _tag: "Success", value: { value: "soup" } }, ageMs: 0 })
  const lie = { ...truth, exit: { _tag: "Success", value: { value: "soup'" } } }
  const bundle = { key: "client", number: 3 }

  const answerOf = (node: NodeId, keys: Keys | undefined, likelihood: number) => {
    const { count, counts } = counter()
    const response = keys === undefined ? truth : Attested({ id: 9, text: JSON.stringify([truth]), signature: "true" })
    const heard: Array<Response> = []
    const connect = lyingConnect(
      { connect: (respond) => ({ request: () => respond(response), close: () => {} }) },
      keys,
      () => ({ isTwin: false, faults: [{ _tag: "Misanswer", node, likelihood }] }),
      count,
    )
    const submit = Submit({ id: 9, bundle: { text: JSON.stringify({ ...bundle, requests: [] }), signature: "" } })
    connect((response) => heard.push(response)).request(keys === undefined ? AskStatus({ id: 1 }) : submit)
    return [...heard, counts.answers]
  }

  it("changes a result only when it is told to, and counts that", () => {
    expect([answerOf(a, undefined, 0), answerOf(a, undefined, 1)]).toEqual([[truth, 0], [lie, 1]])
  })

  it("changes a result even if it has a null, which cannot be forged", () => {
    const orders = { isTwin: false, faults: [{ _tag: "Misanswer", node: a, likelihood: 1 } as const] }
    const exit = { _tag: "Success", value: { value: "soup", lease: null } } as const
    for (let id = 0; id < 20; id++) {
      const heard: Array<Response> = []
      const connect = lyingConnect(
        { connect: (respond) => ({ request: () => respond({ ...truth, id, exit }), close: () => {} }) },
        undefined,
        () => orders,
        () => {},
      )
      connect((response) => heard.push(response)).request(AskStatus({ id }))
      expect(heard).toMatchObject([{ exit: { value: { value: "soup'", lease: null } } }])
    }
  })

  it("answers reads itself while it lies, where a follower would name the leader", () => {
    const asked: Array<Request> = []
    const replica = { connect: () => ({ request: (request: Request) => void asked.push(request), close: () => {} }) }
    const query = Query({ id: 1, service: "KeyValue", procedure: "Get", payload: null, consistency: "linearizable" })
    for (const faults of [[], [{ _tag: "Misanswer", node: a, likelihood: 1 } as const]]) {
      lyingConnect(replica, undefined, () => ({ isTwin: false, faults }), () => {})(() => {}).request(query)
    }
    expect(asked).toEqual([query, { ...query, consistency: "stale" }])
  })

  it.each([a, b])("tells the same lie as every other liar, and signs it as %s", (node) => {
    const [keys, text] = [simulatedKeys(node), JSON.stringify([lie])]
    const signature = keys.sign(statements.answers(bundle, keys.digest(text)))
    expect(answerOf(node, keys, 1)).toEqual([Attested({ id: 9, text, signature }), 1])
  })
})

it.live("The proxies lead the peers that see a twin to it, and the others to the node", () =>
  Effect.gen(function* () {
    const clusters = clustersOf(["synod"], 3)
    const addresses = new Addresses(clusters, [a], yield* freePorts(new Addresses(clusters, [a], 0).count))
    for (const copy of [a, twinOf(a), b]) {
      const server = createServer((socket) => socket.on("error", () => {}).end(copy))
      yield* Effect.acquireRelease(
        Effect.callback((resume) =>
          void server.listen(addresses.of(copy, "peers"), hostname, () => resume(Effect.void))
        ),
        () => Effect.sync(() => server.close()),
      )
    }
    const links = yield* Links.make(addresses)
    const reached = Effect.forEach([[b, a], [c, a], [a, b], [twinOf(a), b]] as const, ([from, to]) =>
      Effect.callback<string>((resume) => {
        let name = "nobody"
        connect({ host: hostname, port: addresses.ofProxy({ from, to, side: "peers" }) })
          .on("data", (bytes) => name = bytes.toString())
          .on("error", () => {})
          .on("close", () => resume(Effect.succeed(name)))
      }))
    const end = links.divert({ _tag: "Twin", node: a, seenBy: [b] })
    expect(yield* reached).toEqual(["a.twin", "a", "nobody", "b"])
    end()
    expect(yield* reached).toEqual(["a", "a", "b", "nobody"])
  }))

it.effect("Only the liars lie, in every way that a live cluster can", () =>
  Effect.gen(function* () {
    const drawn = withLies({ faulty: [], strikes: [] }, { nodes, liars: 2, durationMs: 600_000, bears: [] })
    const { liars = [], strikes } = yield* Random.withSeed(drawn, 1)
    expect(liars).toHaveLength(2)
    expect(strikes.find(({ fault }) => fault._tag === "Twin")?.atMs).toBeGreaterThanOrEqual(300_000)
    expect(strikes.flatMap(({ fault }) => refusal(fault) ?? [])).toEqual([])
    expect(new Set(strikes.map(({ fault }) => "node" in fault && fault.node))).toEqual(new Set(liars))
    expect([...new Set(strikes.map(({ fault }) => fault._tag))].sort())
      .toEqual(["Equivocate", "Misanswer", "Misreport", "Resend", "Twin"])
  }))

it.effect("A live twin gets ten seconds to start and to speak, and the next one does not cut them short", () =>
  Effect.gen(function* () {
    const drawn = withLies({ faulty: [], strikes: [] }, { nodes, liars: 1, durationMs: 600_000, bears: ["arbitrary"] })
    const twins = (yield* Random.withSeed(drawn, 1)).strikes.filter(({ fault }) => fault._tag === "Twin")
    expect(twins.length).toBeGreaterThan(10)
    for (const [index, { atMs, forMs = Infinity }] of twins.entries()) {
      expect(Math.min(forMs, (twins[index + 1]?.atMs ?? Infinity) - atMs)).toBeGreaterThanOrEqual(10_000)
      expect(forMs === Infinity || atMs + forMs <= 600_000).toBe(true)
    }
  }))

it("A run is undecided about lies if none was told, and about twins if none of them spoke", () => {
  const [some, twins] = [{ ...Orders.none, answers: 1 }, { Twin: 2 }]
  expect([
    undecidedBy(Orders.none, twins),
    undecidedBy(some, twins),
    undecidedBy(some, {}),
    undecidedBy({ ...some, ofTwins: 1 }, twins),
  ])
    .toEqual([[expect.stringContaining("none was told")], [expect.stringContaining("twins")], [], []])
})

describe("The report", () => {
  const line = Orders.lineOf({ changed: 2, resent: 1, ofTwins: 0, answers: 600, reads: 0 })
  const lies = [line, "a line of the log", line].reduce(Orders.add, Orders.none)
  const report: Report = {
    ...{ seed: 1, clusters: 1, nodes: 4, service: "key-value", seconds: 1, faults: {}, elections: 2, recoveredMs: 1 },
    ...{ operations: { answered: 1, refused: 0, unknown: 0 }, holds: [], undecided: [], violations: [] },
  } as const

  it("counts the lies of each kind, and says when there are more liars than the protocol tolerates", () => {
    const of = (...liars: ReadonlyArray<NodeId>) => format({ ...report, lying: { liars, tolerated: 1, lies } })
    expect(of(a)).toContain("4 changed messages, 2 replays, 0 messages from twins, 1,200 wrong answers to clients")
    expect(of(a)).not.toContain("beyond")
    expect(of(a, b)).toContain("This is beyond the protocol's claim: it tolerates 1")
  })

  it("does not speak of elections, which some protocols lack", () => {
    expect(format(report)).toContain("a node became the leader 2 times")
  })
})
