/**
 * What an author's program runs on a node besides its services: background work and HTTP routes.
 *
 * @module
 */
import { type Effect, type FileSystem, Layer, type Path, Predicate, type Scope } from "effect"
import type * as Etag from "effect/http/Etag"
import type * as HttpPlatform from "effect/http/HttpPlatform"
import type * as HttpRouter from "effect/http/HttpRouter"
import type { NodeId } from "../../model/NodeId.ts"
import type { ReplicatedClient } from "../../replicated/mod.ts"
import { nameLength } from "../../services/LimitExceeded.ts"

/** One run of a singleton. */
export interface Run {
  /**
   * A fencing token, higher than that of every earlier run. A node that was paused may act after its run is over. So send
   * the token along, and let the receiver refuse one that is lower than the highest it has seen.
   */
  readonly token: number
  /** The node on which it runs. */
  readonly node: NodeId
}

/**
 * Work that runs on one node at a time. It is interrupted when its node stops or may have lost its lease, and then starts
 * on another node. If it fails, it is logged and starts again. If it returns, its scope stays open, and it runs again only
 * after such a move.
 */
export type Singleton = (run: Run) => Effect.Effect<unknown, unknown, ReplicatedClient | Scope.Scope>

/** The services that routes and their handlers may use. */
export type RouteServices =
  | ReplicatedClient
  | FileSystem.FileSystem
  | Path.Path
  | HttpPlatform.HttpPlatform
  | Etag.Generator

/** A layer that adds routes to Effect's `HttpRouter`, such as `HttpRouter.add("GET", "/", page)`. */
export type Routes = Layer.Layer<
  never,
  unknown,
  | HttpRouter.HttpRouter
  | RouteServices
  | HttpRouter.Request<"Requires" | "GlobalRequires", RouteServices>
  | HttpRouter.Request<"Error" | "GlobalError", unknown>
>

/** Background work and routes. Give every node the same. */
export interface Application {
  /** Work that runs on one node at a time, by its name. Default: none. */
  readonly singletons?: { readonly [name: string]: Singleton } | undefined
  /** HTTP routes on the port for clients. They need the nodes' token, if there is one. Default: none. */
  readonly routes?: Routes | undefined
  /**
   * Routes that need no token, such as a web page. Their client may do everything, so they must check their callers
   * themselves. Default: none.
   */
  readonly openRoutes?: Routes | undefined
}

/** The names of these options. */
export const names: ReadonlyArray<keyof Application> = ["singletons", "routes", "openRoutes"]

/** The election that decides where a singleton runs. */
export const electionOf = (singleton: string): string => `singleton/${singleton}`

/** The first fault in the options, with its cure; `undefined` if there is none. */
export const problemWith = ({ singletons = {}, ...rest }: Application): string | undefined => {
  const example = "({ token }) => effect"
  if (!Predicate.isObject(singletons)) {
    return `the option "singletons" must be an object, such as { outbox: ${example} }`
  }
  for (const [name, work] of Object.entries(singletons)) {
    if (!Predicate.isFunction(work)) return `the singleton "${name}" must be a function, such as ${example}`
    if (electionOf(name).length > nameLength.most) return `the name of the singleton "${name}" is too long: shorten it`
  }
  const wrong = (["routes", "openRoutes"] as const).find((name) => !Layer.isLayer(rest[name] ?? Layer.empty))
  return wrong && `the option "${wrong}" must be one Layer: combine several with Layer.mergeAll`
}
