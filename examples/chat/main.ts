/** The chat as one program: its actors and its page. It signs users in as the React starter does. */
import { Layer } from "effect"
import { HttpStaticServer } from "effect/http"
import { main } from "@synod/synod/cli"
import { signIn, signInRoutes } from "../starter-react/server/signIn.ts"
import { RoomServer, TeamServer, UserServer } from "./handlers.ts"

export const services = [UserServer.provide(signIn), TeamServer.provide(signIn), RoomServer.provide(signIn)]

export const openRoutes = Layer.merge(signInRoutes, HttpStaticServer.layer({ root: `${import.meta.dirname}/public` }))

if (import.meta.main) main({ services, openRoutes })
