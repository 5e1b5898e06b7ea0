/** A workload for the box office, whose guests pay for the seats that they hold. */
import { Effect, Random } from "effect"
import { main } from "@synod/synod/cli"
import { type MakeWorkload, ofService } from "@synod/synod/testing"
import { BoxOffice } from "./holds.ts"

const workload: MakeWorkload = ({ situations, violated }) => {
  const sold = new Map<string, string>()
  const buy = Effect.fnUntraced(function* (guest: string, seat: string) {
    const office = yield* BoxOffice.client
    yield* office.Hold({ guest, seat })
    yield* office.Pay({ guest, seat })
    if (sold.has(seat)) violated(`seat ${seat} was sold to ${sold.get(seat)} and to ${guest}`)
    sold.set(seat, guest)
  }, Effect.catchTag("SeatTaken", () => Effect.sync(() => situations.reached("a seat that was taken"))))
  return {
    act: (guest) => Effect.flatMap(Random.nextIntBetween(1, 100), (seat) => buy(guest, `${seat}`)),
    look: (guest) => Effect.forEach([...sold.keys()], (seat) => buy(guest, seat), { concurrency: "unbounded" }),
    verdict: () => [],
  }
}

const subject = ofService(BoxOffice, { workload, situations: ["a seat that was taken"] })

if (import.meta.main) main({ services: [BoxOffice], subjects: [subject] })
