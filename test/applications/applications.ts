/** The applications, and all their bugs. */
import type { Application } from "./Application.ts"
import * as Bank from "./bank.ts"
import * as Teams from "./teams.ts"
import * as Tickets from "./tickets.ts"
import * as OfBank from "./witnesses/bank.ts"
import * as OfTeams from "./witnesses/teams.ts"
import * as OfTickets from "./witnesses/tickets.ts"

export const applications: ReadonlyArray<Application> = [
  { name: "tickets", program: Tickets.program, witnesses: OfTickets.witnesses },
  { name: "bank", program: Bank.program, witnesses: OfBank.witnesses },
  { name: "teams", program: Teams.program, witnesses: OfTeams.witnesses },
]

export const bugs = applications.flatMap((application) =>
  Object.entries(application.witnesses).map(([name, witness]) => ({ application, name, witness }))
)
