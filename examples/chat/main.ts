/** The chat as one program: its actors, the sign-in and the page. */
import { Effect, Layer } from "effect"
import { HttpRouter, HttpServerResponse, HttpStaticServer } from "effect/http"
import { Invariant, Members } from "@synod/synod"
import { main } from "@synod/synod/cli"
import { RoomServer, TeamServer, UserServer } from "./handlers.ts"
import { auth, signIn } from "./signIn.ts"

/** The page fails over among these. A member's address is HOST:PEER-PORT:CLIENT-PORT. */
const nodes = Effect.flatMap(
  Members.list,
  ({ view }) => HttpServerResponse.json(view.members.map(({ address }) => address.replace(/:\d+(:\d+)$/, "$1"))),
)

export const openRoutes = Layer.mergeAll(
  signIn,
  HttpRouter.add("GET", "/nodes", nodes),
  HttpStaticServer.layer({ root: `${import.meta.dirname}/public` }),
)

/** `simulate` checks this after every call. */
const listed = Invariant.make(
  "every post is in a room that its team lists",
  [RoomServer, TeamServer],
  ({ posts }, teams) =>
    [...posts].every(({ actor }) =>
      [...teams.actors].some((team) => team.actor === actor.team && team.rooms.includes(actor.name))
    ),
)

const services = [UserServer.provide(auth), TeamServer.provide(auth), RoomServer.provide(auth)]

if (import.meta.main) main({ services, openRoutes, invariants: [listed] })
