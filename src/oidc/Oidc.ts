/**
 * Middleware that verifies the tokens of an OpenID Connect provider, and tells handlers who calls.
 *
 * @module
 */
export { Auth, provided, Unauthenticated, User, type UserInfo } from "./contract.ts"
export { InvalidOptions, layer, type Options } from "./layer.ts"
export { devRoutes } from "./standIn/routes.ts"
export { as } from "./standIn/tokens.ts"
