/** The chat as one program: its actors, the sign-in and the page. */
import { Effect, Layer } from "effect"
import { HttpRouter, HttpServerResponse, HttpStaticServer } from "effect/http"
import { Members } from "@synod/synod"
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

export const services = [UserServer.provide(auth), TeamServer.provide(auth), RoomServer.provide(auth)]

if (import.meta.main) main({ services, openRoutes })
