/** An invariant of the box office, which `simulate` checks. It is broken: nothing keeps a guest from holding many seats. */
import { Invariant } from "@synod/synod"
import { main } from "@synod/synod/cli"
import { BoxOffice } from "./holds.ts"

const modest = Invariant.make("a guest holds at most one seat", [BoxOffice], (seats) => {
  const guests = [...seats].filter(({ heldUntil }) => heldUntil !== undefined).map(({ guest }) => guest)
  return new Set(guests).size === guests.length
})

if (import.meta.main) main({ services: [BoxOffice], invariants: [modest] })
