/** Sells the seats of shows. Run it with `deno run -A main.ts dev`, and then visit.ts. */
import process from "node:process"
import { Effect, Schema } from "effect"
import { Actor, Table } from "@synod/synod"
import { main } from "@synod/synod/cli"
import { Oidc } from "@synod/synod/oidc"
import { Show, SoldOut, Ticket } from "./contracts.ts"

const seats = 3

const ShowServer = Actor.implement(Show, {
  open: true,
  provided: Oidc.provided,
  state: Schema.Int,
  initial: 0,
  tables: { tickets: Table.schema(Ticket, { key: "seat" }) },
  handlers: {
    *Book({ guest }, show) {
      const seat = yield* show.update((sold) => sold + 1)
      if (seat > seats) return yield* new SoldOut({ seats })
      yield* show.tickets.set({ seat, guest })
      return seat
    },
    Free: (_, show) => Effect.map(show.state, (sold) => seats - sold),
    Tickets: (paging, show) => show.tickets.page(paging),
  },
})

const signIn = Oidc.layer({ issuer: process.env.OIDC_ISSUER, audience: process.env.OIDC_AUDIENCE })

if (import.meta.main) main({ services: [ShowServer.provide(signIn)], openRoutes: Oidc.devRoutes })
