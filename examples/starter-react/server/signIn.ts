/** The nodes' side of sign-in. The page's side is page/session.ts. */
import process from "node:process"
import { Config, Effect, Layer } from "effect"
import { HttpRouter, HttpServerResponse } from "effect/http"
import { runMode } from "@synod/synod"
import { Oidc } from "@synod/synod/oidc"

const issuer = process.env.OIDC_ISSUER
const clientId = process.env.OIDC_CLIENT_ID

/** Verifies the ID token of each request. Without an issuer, `dev` uses a stand-in, and other commands start no node. */
export const signIn = Oidc.layer({ issuer, audience: clientId })

/** Tells the page where to sign in, so that one build works with any provider. */
const provider = HttpRouter.add("GET", "/provider.json", HttpServerResponse.json({ issuer, clientId }))

/** A node without a token would let visitors call every service, so this stops it from starting. */
const requireToken = Layer.effectDiscard(Effect.gen(function* () {
  if ((yield* runMode) !== "simulation") yield* Config.NonEmptyString("SYNOD_TOKEN")
}))

export const signInRoutes = Layer.mergeAll(provider, Oidc.devRoutes, requireToken)
