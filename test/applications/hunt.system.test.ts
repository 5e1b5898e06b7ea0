/** The search finds some of the planted bugs soon, and passes their programs without them. */
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Bank from "./bank.ts"
import { hunt } from "./hunt.ts"
import * as Teams from "./teams.ts"
import * as Tickets from "./tickets.ts"

const cases = [
  { program: Tickets.program("a charge without an answer counts as declined"), broken: "as many charges as tickets" },
  { program: Bank.program("a transfer is refunded when its answer is late"), broken: "the balances add up" },
  { program: Bank.program("an account remembers only its latest cheque"), broken: "the balances add up" },
  { program: Teams.program("an older plan overwrites a newer one at the licence server"), broken: "each team's plan" },
]

it.effect.each(cases)(
  "within 30,000 steps, a bug breaks the invariant on $broken",
  ({ broken, program }) =>
    Effect.map(hunt(program, 0, { steps: 30_000 }), ({ finding }) => expect(finding?.problem).toContain(broken)),
)

it.effect.each([Tickets, Bank, Teams])(
  "correct program %# passes 1,000 steps",
  ({ program }) =>
    Effect.map(hunt(program(), 0, { steps: 1000 }), ({ finding }) => expect(finding?.problem).toBeUndefined()),
)
