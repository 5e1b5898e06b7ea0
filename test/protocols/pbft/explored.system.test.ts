/** The explorer on PBFT. The whole of `takeover` takes half a minute, so that is left to `synod explore`. */
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Pbft, pbft } from "../../../src/protocols/pbft/mod.ts"
import { Explore } from "../../../src/testing/explore/mod.ts"
import type { View } from "../../../src/testing/explore/Property.ts"
import { standardWorlds } from "../../../src/testing/worlds/mod.ts"
import { pinned } from "../../support/pinned.ts"

/** Only the runs in which c and d hear the second twin, b hears no commit in the storm, and then does not hear d. */
const narrow = (role: ReturnType<Pbft["makeReplica"]>) => ({ state }: View): boolean => {
  const [liar, b] = [state(role, "a"), state(role, "b")]
  return Reflect.get(liar, "ofOther")?.length !== 0 && Reflect.get(liar, "ofOther")?.length !== 1 &&
    (b.view > 0 || b.commits.length === 0) && [null, "d"].includes(Reflect.get(b, "unheard"))
}

const explore = Effect.fnUntraced(function* (protocol: Pbft, name: string) {
  const world = (yield* standardWorlds(protocol)).find((world) => world.name === name)
  const role = world?.nodes["b"]?.[0] as ReturnType<Pbft["makeReplica"]>
  if (world === undefined) return yield* Effect.die(`there is no world ${name}`)
  const report = yield* Explore.check(name === "takeover" ? { ...world, constraint: narrow(role) } : world)
  return { ...report, broken: report.counterexamples.map(({ property }) => property) }
})

const agreement = [expect.stringMatching(/^agreement/)]

it.effect(
  "a command is decided after any one node has stopped",
  () => Effect.map(explore(pbft, "progress"), ({ verdict }) => expect(verdict).toBe("holds")),
)

it.effect(
  "a lying primary and a view change break nothing",
  () =>
    Effect.map(explore(pbft, "takeover"), ({ broken, states }) => {
      expect(broken).toEqual([])
      pinned(4984).expect(states)
    }),
)

it.effect.each([
  pbft.variant({ name: "quorums-of-2f", rules: () => ({ quorum: () => 2 }) }),
  pbft.variant({ name: "dropped-certificates", rules: () => ({ brings: () => [] }) }),
])(
  "they break agreement with $name",
  (protocol) => Effect.map(explore(protocol, "takeover"), ({ broken }) => expect(broken).toEqual(agreement)),
)
