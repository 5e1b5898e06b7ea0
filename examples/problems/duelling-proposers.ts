/**
 * Paxos may never end. Each ballot can be overtaken before its accepts arrive, and so can the ballot that overtook it
 * ("Paxos Made Simple", Lamport 2001, section 2.4). Every consensus protocol that tolerates a crash has such runs
 * ("Impossibility of distributed consensus with one faulty process", Fischer, Lynch and Paterson 1985). Random back-off
 * makes them unlikely. Run it with `deno run examples/problems/duelling-proposers.ts`.
 *
 * The explorer plays the adversary: a few more steps defeat one more ballot. The simulation needs no adversary: in many
 * worlds with constant delays the duel goes on by itself.
 *
 * @module
 */
import { Clock, Console, Effect, Option, Random } from "effect"
import { Consensus, Paxos } from "@synod/synod/protocols"
import { NodeId } from "@synod/synod/role"
import { Link } from "@synod/synod/serve"
import { Cluster, Explore, Model, Property, Simulation } from "@synod/synod/testing"
import { inBrief, main, say, show } from "./tell.ts"

const Proposer = Paxos.makeProposer({ phase1: 2, phase2: 2 }, Paxos.patience)
const proposers = ["p1", "p2"]
const acceptors = ["a1", "a2"]

/** No message is lost or overtaken, and two of three acceptors are up. Can this many ballots all fail? */
export const duel = (ballots: number): Model.Model<number> =>
  Model.make({
    name: ballots === 1 ? "1 ballot" : `${ballots} ballots`,
    nodes: { ...Model.everywhere(proposers, Proposer), ...Model.everywhere(acceptors, Paxos.Acceptor) },
    network: "ordered",
    timers: { Retry: ballots - 1 },
    clients: proposers.map((node) =>
      Model.client(node, { node, role: Proposer, message: Paxos.Propose({ value: node }) })
    ),
    history: {
      initial: 0,
      record: (sent, event) =>
        event._tag === "Handled" && event.sent.some(({ message }) => message._tag === "Accept") ? sent + 1 : sent,
    },
    symmetry: [acceptors],
    properties: [
      Property.always(`of ${ballots} ballots one is accepted by somebody`, ({ history, messages, states }) =>
        history < ballots || messages.some(({ message }) =>
          message._tag === "Accept"
        ) ||
        states(Paxos.Acceptor).some(({ accepted }) => accepted !== null)),
    ],
  })

const adversary = Effect.gen(function* () {
  yield* say("The adversary delays messages, and loses none. Can it make every accept come too late?")
  for (const ballots of [1, 2, 3]) {
    const { counterexamples: [run] } = yield* Explore.check(duel(ballots))
    if (run !== undefined) {
      yield* Console.log(
        `  ${ballots === 1 ? "1 ballot" : `${ballots} ballots`}: yes, in ${run.transitions.length} steps`,
      )
    }
    if (run !== undefined && ballots === 3) {
      yield* show(run, (run) => `
The last of these runs:

${inBrief(run)}
`)
    }
  }
})

const members = ["a", "b", "c"].map((name) => NodeId.NodeId.make(name))
const worlds = 30

/** Three nodes propose at about the same time. Each link has its own constant delay. When does the last node finish? */
const race = (backoff: number) =>
  Effect.gen(function* () {
    const drawMs = Random.nextIntBetween(1, 20)
    const delays = new Map<string, Link.Link>()
    for (const from of members) {
      for (const to of members) delays.set(`${from} ${to}`, { ...Link.perfect, delay: Link.constant(yield* drawMs) })
    }
    const cluster = yield* Cluster.make({
      nodes: members,
      layer: (id) => Paxos.layer({ id, members, timeout: "1 hour", patience: { timeout: 100, backoff, poll: 1000 } }),
      links: (from, to) => delays.get(`${from} ${to}`) ?? Link.perfect,
    })
    const propose = (node: NodeId.NodeId) =>
      cluster.on(node)(Effect.flatMap(Consensus, ({ propose }) => propose("race", node)))
    yield* Effect.forEach(members, (node) => Effect.andThen(Effect.flatMap(drawMs, Effect.sleep), propose(node)), {
      concurrency: "unbounded",
    })
    return yield* Clock.currentTimeMillis
  })

/** Runs the same worlds with proposers that first back off for up to `backoff` milliseconds. */
const races = Effect.fnUntraced(function* (backoff: number) {
  const seeds = Array.from({ length: worlds }, (_, index) => index + 1)
  const results = yield* Effect.forEach(seeds, (seed) => Simulation.run(race(backoff), { seed, duration: "2 seconds" }))
  const times = results.flatMap(({ value }) => Option.toArray(value)).toSorted((a, b) => a - b)
  const [median, slowest] = [times[Math.floor(times.length / 2)] ?? 0, times.at(-1) ?? 0]
  yield* Console.log(
    `  ${
      backoff === 0 ? "at once" : `after up to ${backoff} ms, then doubled`
    }: ${times.length} of ${worlds} are done within ` +
      `2 s, half of these within ${Math.round(median)} ms, all within ${Math.round(slowest)} ms`,
  )
})

const story = Effect.all([
  adversary,
  say(
    `Now without an adversary: ${worlds} worlds (seeds 1 to ${worlds}), each link with a constant delay of 1 to 20 ms. Three`,
    "nodes propose. A node whose ballot is refused tries again",
  ),
  Effect.forEach([0, 5, 20], races),
  say("", "Random back-off does not rule out an endless run. The longer you wait, the less likely it is."),
])

if (import.meta.main) await main([3, 2, 1].map(duel), story)
