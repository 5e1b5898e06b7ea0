/**
 * A stand-in for the provider, for development. A cookie holds the name that was picked, and a page trades it for tokens.
 *
 * @module
 */
import { Clock, Effect, Layer } from "effect"
import * as HttpRouter from "effect/http/HttpRouter"
import * as HttpServerRequest from "effect/http/HttpServerRequest"
import * as HttpServerResponse from "effect/http/HttpServerResponse"
import { runMode } from "../../mod.ts"
import { maxNameLength, pageFor, signInPath } from "./page.ts"
import { tokenOf } from "./tokens.ts"

const cookie = "synod-dev-user"

/** As short as any provider's, so that a page which fails to renew them shows it at once. */
const lifetimeSeconds = 60

const headers = { "cache-control": "no-store" }

/** Any origin will do, since only paths are compared with it and returned. */
const here = "http://here"

const parametersOf = ({ url }: HttpServerRequest.HttpServerRequest): URLSearchParams => new URL(url, here).searchParams

/** Only a path of this site, so that a link cannot lead a developer elsewhere. */
const nextOf = (request: HttpServerRequest.HttpServerRequest): string => {
  const url = URL.parse(parametersOf(request).get("next") ?? "/", here)
  return url?.origin === here && !url.pathname.startsWith("//") ? url.href.slice(here.length) : "/"
}

const page = Effect.map(
  HttpServerRequest.HttpServerRequest,
  ({ cookies }) =>
    HttpServerResponse.text(pageFor(cookies[cookie]), { headers, contentType: "text/html; charset=utf-8" }),
)

const tooLong = HttpServerResponse.text(`A name has at most ${maxNameLength} characters.`, { status: 400 })

/** An empty name signs out. */
const signIn = Effect.gen(function* () {
  const request = yield* HttpServerRequest.HttpServerRequest
  const user = new URLSearchParams(yield* request.text).get("user")?.trim() ?? ""
  if (user.length > maxNameLength) return tooLong
  const options = { path: "/", httpOnly: true, sameSite: "lax", ...user === "" && { maxAge: 0 } } as const
  return yield* HttpServerResponse.setCookie(
    HttpServerResponse.redirect(nextOf(request), { status: 303 }),
    cookie,
    user,
    options,
  )
})

const token = Effect.gen(function* () {
  const request = yield* HttpServerRequest.HttpServerRequest
  const user = parametersOf(request).get("user") ?? request.cookies[cookie] ?? ""
  if (user === "") return HttpServerResponse.empty({ headers })
  if (user.length > maxNameLength) return tooLong
  const iat = Math.floor((yield* Clock.currentTimeMillis) / 1000)
  return HttpServerResponse.text(tokenOf({ sub: user, name: user, iat, exp: iat + lifetimeSeconds }), { headers })
})

/**
 * A stand-in for the provider, for `openRoutes`. It adds nothing except under `synod dev`.
 *
 * - `/dev/sign-in?next=PATH` is a page on which you pick a name, or sign out.
 * - `/dev/token` answers with a token of one minute for that name, or for `?user=NAME`. It is empty if nobody is signed in.
 */
export const devRoutes: Layer.Layer<
  never,
  never,
  HttpRouter.HttpRouter | HttpRouter.Request<"Error", unknown>
> = Layer.unwrap(Effect.map(runMode, (mode) =>
  mode !== "dev" ? Layer.empty : Layer.mergeAll(
    HttpRouter.add("GET", signInPath, page),
    HttpRouter.add("POST", signInPath, signIn),
    HttpRouter.add("GET", "/dev/token", token),
  )))
