import type { Request, RequestResolver } from "effect"

/** A resolver as one is that was created before Synod was imported: its functions have not passed Synod's setters. */
export const early = <A extends Request.Any>(
  like: RequestResolver.RequestResolver<A>,
  runAll: RequestResolver.RequestResolver<A>["runAll"],
): RequestResolver.RequestResolver<A> =>
  Object.create(Object.getPrototypeOf(like), Object.getOwnPropertyDescriptors({ ...like, preCheck: undefined, runAll }))
