/** Try it with `dev`. To deploy it, set OIDC_ISSUER and OIDC_AUDIENCE. */
import process from "node:process"
import { main } from "@synod/synod/cli"
import { Oidc } from "@synod/synod/oidc"
import { ListServer } from "./lists.ts"

const signIn = Oidc.layer({ issuer: process.env.OIDC_ISSUER, audience: process.env.OIDC_AUDIENCE })

export const services = [ListServer.provide(signIn)]

if (import.meta.main) main({ services, openRoutes: Oidc.devRoutes })
