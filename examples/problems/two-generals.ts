/**
 * Two generals cannot agree by messengers who may be caught. The sender of the last messenger never learns whether he
 * arrived. If that made no difference, nobody needed to send him ("Notes on data base operating systems", Gray 1978, page
 * 465; first in "Some constraints and tradeoffs in the design of network communications", Akkoyunlu, Ekanadham and Huber
 * 1975). Run it with `deno run examples/problems/two-generals.ts`.
 *
 * For every number of messengers, and every rule "attack once you have heard k of them", the explorer finds a run in which
 * one general attacks alone. It always catches the last messenger that matters.
 *
 * @module
 */
import { Console, Effect, Schema } from "effect"
import { broadcastToPeers, Message, Role } from "@synod/synod/role"
import { type Counterexample, Explore, Model, Property } from "@synod/synod/testing"
import { main, say, show } from "./tell.ts"

const Messenger = Message.make("Messenger", { number: Schema.Natural })

interface Rule {
  readonly A: number
  readonly B: number
}

/** Answers each messenger with the next one, up to the last. Attacks once he has heard as many as his rule demands. */
const makeGeneral = (last: number, rule: Rule) =>
  Role.make("General", {
    receives: [Messenger],
    sends: [Messenger],
    state: { heard: Schema.Natural, attacks: Schema.Boolean },
    initial: ({ self }) => ({ heard: 0, attacks: self.node === "A" && rule.A === 0 }),
    *onStart(state, { self }) {
      if (self.node === "A") yield* broadcastToPeers("General", Messenger({ number: 1 }))
      return state
    },
    on: {
      *Messenger(state, { number }, { self }) {
        if (number < last) yield* broadcastToPeers("General", Messenger({ number: number + 1 }))
        const heard = state.heard + 1
        return { heard, attacks: heard >= (self.node === "A" ? rule.A : rule.B) }
      },
    },
  })

/** Two generals who exchange at most `last` messengers. */
export const generals = (last: number, rule: Rule): Model.Model => {
  const General = makeGeneral(last, rule)
  const attackers = ({ states }: Property.View) => states(General).filter(({ attacks }) => attacks).length
  return Model.make<unknown>({
    name: `${last} messengers; A attacks once he has heard ${rule.A}, B once he has heard ${rule.B}`,
    nodes: { A: [General], B: [General] },
    network: "multiset",
    faults: { loss: Infinity },
    properties: [
      Property.always(
        "when no messenger is on his way, both attack or neither does",
        (view) => view.messages.length > 0 || attackers(view) !== 1,
      ),
      Property.sometimes("both attack", (view) => attackers(view) === 2),
    ],
  })
}

/** Every rule for so many messengers. B learns of the attack from A alone, so he waits for at least one. */
const rules = (last: number): ReadonlyArray<Rule> => {
  const upTo = (least: number, most: number) => Array.from({ length: most - least + 1 }, (_, i) => least + i)
  return upTo(0, Math.floor(last / 2)).flatMap((A) => upTo(1, Math.ceil(last / 2)).map((B) => ({ A, B })))
}

/** The shortest run in which one general attacks alone, if there is one. */
const failure = (last: number, rule: Rule) =>
  Effect.map(Explore.check(generals(last, rule)), ({ counterexamples: [run] }) => run)

/** The fate of each messenger in a run, and the general who attacks in the end. */
const inALine = ({ transitions }: Counterexample): string => {
  const fates = transitions.flatMap(({ happenings }) => happenings.map(({ _tag }) => _tag === "Lost" ? "✗" : "✓"))
  const attackers = transitions.at(-1)?.state.roles.filter(({ state }) => Schema.is(Attacker)(state)) ?? []
  return `${fates.map((fate, i) => `${i + 1} ${fate}`).join("  ").padEnd(30)} ${
    attackers.map(({ node }) => node)
  } attacks alone`
}
const Attacker = Schema.Struct({ attacks: Schema.Literal(true) })

const story = Effect.gen(function* () {
  yield* say(
    "A and B win if both attack, and lose if one attacks alone. A sends a messenger, B answers, A answers that, and so on.",
    "Any messenger may be caught (✗). If each general attacks once he has heard all messengers that could reach him:",
  )
  let tried = 0
  let fallen = 0
  for (const last of [1, 2, 3, 4, 5, 6]) {
    const runs = yield* Effect.forEach(rules(last), (rule) => failure(last, rule))
    const found = runs.filter((run) => run !== undefined)
    tried += runs.length
    fallen += found.length
    for (const run of found.slice(-1)) yield* Console.log(`  at most ${last}:  ${inALine(run)}`)
  }
  yield* say(
    "",
    `Of all ${tried} rules "attack once you have heard k" with up to six messengers, ${fallen} fail this way. One of them:`,
  )
  const run = yield* failure(3, { A: 1, B: 2 })
  if (run !== undefined) yield* show(run)
})

if (import.meta.main) {
  await main([3, 2, 1].flatMap((last) => rules(last).toReversed().map((rule) => generals(last, rule))), story)
}
