/**
 * The part of sign-in that contracts and handlers name.
 *
 * @module
 */
import { Context, Schema } from "effect"
import * as RpcMiddleware from "effect/rpc/RpcMiddleware"
import { callerId, Forbidden } from "../mod.ts"

/** A signed-in user. It has only what stays the same when a token is renewed. */
export interface UserInfo {
  /** The claim `sub`. It never changes, so store this, and not a name or an address. */
  readonly id: string
  /** The claim `name`, or else `preferred_username`. Users choose it, so two may have the same. */
  readonly name?: string
  /** The claims that the option `claims` lists, if the token has any of them. */
  readonly claims?: { readonly [name: string]: Schema.Json }
}

/** The user who calls. */
export class User extends Context.Service<User, UserInfo>()("Oidc.User") {}

/** The option `provided` of an actor or a service behind `Auth`. */
export const provided: { readonly "Oidc.User": Schema.Codec<UserInfo, unknown> } = {
  "Oidc.User": Schema.Struct({
    id: callerId(Schema.String),
    name: Schema.optionalKey(Schema.String),
    claims: Schema.optionalKey(Schema.Record(Schema.String, Schema.Json)),
  }),
}

/** The request has no valid token, and nothing was done. `problem` is for the developer; show users a way to sign in. */
export class Unauthenticated extends Schema.TaggedError<Unauthenticated>()("Unauthenticated", {
  code: Schema.Literals(["NoToken", "Expired", "Invalid"]),
  problem: Schema.String,
}, { httpApiStatus: 401 }) {
  override get message(): string {
    return this.problem
  }
}

/** Lets in the requests of signed-in users. Add it to an `RpcGroup`, and give the nodes `layer`. */
export class Auth extends RpcMiddleware.Service<Auth, { provides: User }>()("Oidc.Auth", {
  error: Schema.Union([Unauthenticated, Forbidden]),
}) {}
