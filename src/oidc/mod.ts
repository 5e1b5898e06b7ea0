/**
 * Sign-in with any OpenID Connect provider, such as Auth0, Clerk, Google or Keycloak.
 *
 * @example An actor that only its own user reaches
 * ```ts
 * import { Actor, ReadOnly } from "@synod/synod"
 * import { Oidc } from "@synod/synod/oidc"
 * import { Effect, Schema } from "effect"
 * import { Rpc, RpcGroup } from "effect/rpc"
 *
 * const Profile = Actor.make("Profile", {
 *   key: Schema.String,
 *   rpcs: RpcGroup.make(Rpc.make("Get", { success: Schema.String }).annotate(ReadOnly, true)).middleware(Oidc.Auth),
 * })
 *
 * const ProfileServer = Actor.implement(Profile, {
 *   open: true,
 *   provided: Oidc.provided,
 *   mayReach: (profile) => Effect.map(Oidc.User, ({ id }) => id === profile.key),
 *   state: Schema.String,
 *   initial: "",
 *   handlers: { Get: (_, profile) => profile.state },
 * }).provide(Oidc.layer({ issuer: "https://example.auth0.com/", audience: "profiles" }))
 * ```
 * @module
 */
export * as Oidc from "./Oidc.ts"
