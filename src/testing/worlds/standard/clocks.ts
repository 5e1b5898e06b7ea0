/**
 * Gives the worlds of any kind of protocol the clocks that it claims.
 *
 * @module
 */
import { Effect } from "effect"
import { type Claims, skewOf } from "../../../protocols/Claims.ts"
import * as Explore from "../../explore/Explore.ts"
import type { StandardWorld, Worlds } from "./WorldConfig.ts"

/** Whether a role asks for the time in a few runs of a world. An invalid model is left for its own search to report. */
const readsClocks = (world: StandardWorld): Effect.Effect<boolean> =>
  Effect.match(Explore.check(world, { search: "guided", maxStates: 200 }), {
    onSuccess: ({ clocks }) => clocks !== undefined,
    onFailure: () => false,
  })

/** Allows a world any number of timeouts. A guided search of the free one rarely meets the end of a lease. */
const withoutEnd = ({ leftOut, name, ...world }: StandardWorld): StandardWorld => (
  { ...world, name: `${name}-endless`, timers: {}, leftOut: leftOut.filter((one) => one !== "further timeouts") }
)

/** Adds clocks to worlds. The `timed` ones become standard if the protocol claims a bound, or is seen to read clocks. */
export const withClocks: (worlds: Worlds, claims: Claims) => Effect.Effect<Worlds> = Effect.fnUntraced(
  function* ({ endless = [], free, standard, timed = [] }, claims) {
    const maxSkewMs = skewOf(claims)
    const finite = (world: StandardWorld): StandardWorld => ({
      ...world,
      // A world that only looks for progress needs no skew, and must not miss its goal for lack of time.
      clocks: world.untilReached === true ? { maxSkewMs: 0, leaps: Infinity } : { maxSkewMs },
      ...world.resumption && { resumption: { ...world.resumption, clocks: { maxSkewMs } } },
    })
    const infinite = (world: StandardWorld): StandardWorld => ({ ...world, clocks: { maxSkewMs, leaps: Infinity } })
    const more = maxSkewMs < Infinity ? timed : yield* Effect.filter(timed, readsClocks)
    return {
      standard: [...standard, ...more].map(finite),
      endless: [...more.map(withoutEnd), ...endless].map(infinite),
      free: infinite(free),
    }
  },
)
