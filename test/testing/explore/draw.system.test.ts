/** Checks the traces of counterexamples. */
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { draw } from "../../../src/testing/explore/mod.ts"
import { Trace } from "../../../src/trace/mod.ts"
import { fieldsIn, isChanged } from "../../../src/trace/page/fields.ts"
import { lastUpTo, pictureOf } from "../../../src/trace/page/picture.ts"
import { broken } from "./broken.ts"

it.effect.each(broken)(
  "a counterexample is drawn step by step, up to its last state: %s",
  ([, found]) =>
    Effect.gen(function* () {
      const { counterexamples: [counterexample] } = yield* found
      if (counterexample === undefined) throw new Error("the model has no counterexample")
      const trace = draw(counterexample)
      expect(yield* Trace.decode(Trace.encode(trace))).toEqual(trace)
      const { steps, tracks } = pictureOf(trace)
      expect(steps.map(({ at }) => at)).toEqual([0, ...counterexample.transitions.map((_, index) => index + 1)])
      expect(trace.verdict?.title).toContain(counterexample.property)
      const roles = counterexample.transitions.at(-1)?.state.roles.filter(({ down }) => !down) ?? []
      expect(roles.length).toBeGreaterThan(2)
      for (const { node, role, state } of roles) {
        expect(tracks.get(`${role}@${node}`)?.versions.at(-1)?.state).toEqual(state)
      }
      const arrived = trace.events.filter((event) => event._tag === "Received" && !event.from.endsWith("@environment"))
      for (const event of arrived) expect(event).toHaveProperty("id")
    }),
)

it.effect("the state that a restart has lost is marked", () =>
  Effect.gen(function* () {
    const [, found] = broken.find(([name]) => name.includes("forget")) ?? []
    const { counterexamples: [counterexample] } = yield* found ?? Effect.die("no such model")
    if (counterexample === undefined) throw new Error("the model has no counterexample")
    const trace = draw(counterexample)
    const [stopped] = trace.events.filter((event) => event._tag === "Stopped")
    if (stopped?._tag !== "Stopped") throw new Error("nobody has restarted")
    const versions = pictureOf(trace).tracks.get(`Acceptor@${stopped.node}`)?.versions ?? []
    const [was, is] = [stopped.at - 1, stopped.at].map((step) => lastUpTo(versions, step)?.state)
    const lost = [{ name: "promised", is: { round: 0 } }, { name: "accepted", is: null }]
    expect(fieldsIn({ name: "", is, was }).filter(isChanged)).toMatchObject(lost)
  }))
