/**
 * A cluster whose nodes say on request what they have counted.
 *
 * @module
 */
import { Array as Arr, type Context, Effect, Layer, Schema } from "effect"
import { type ReplicatedClient, WebSocketClient } from "@synod/synod"
import type { Process, ProcessFailed } from "../../src/internal/Process.ts"
import { at } from "../../src/testing/compare/at.ts"
import { endOf } from "../live/Nodes.ts"
import { firstFound } from "../live/standing.ts"
import { place } from "../live/SynodCluster.ts"

/** A running cluster. */
export interface ProbedCluster {
  /** The URL of the leader. */
  readonly url: string
  /** The leader first. */
  readonly nodes: ReadonlyArray<Process>
  readonly client: Context.Context<ReplicatedClient>
}

/** How many members a cluster has, and how many of them run. */
export interface Size {
  readonly members: number
  readonly running: number
}

/** Heartbeats are rare, since their work follows the time and not the calls. A busy machine then causes no election either. */
const settings = { heartbeat: "2 seconds", electionTimeoutMin: "6 seconds", electionTimeoutMax: "8 seconds" }

/** The page of a node at a path. `undefined` unless it answers with a success. */
const pageAt = (url: string, path: string): Effect.Effect<string | undefined> =>
  Effect.tryPromise(async (signal) => {
    const response = await fetch(new URL(path, url.replace(/^ws/, "http")), { signal })
    const text = await response.text()
    return response.ok ? text : undefined
  }).pipe(Effect.orElseSucceed(() => undefined))

/** The index of the leader, once all nodes are ready. It asks for no status, since a node then times its calls for a while. */
const leaderAmong = Effect.fnUntraced(function* (urls: ReadonlyArray<string>) {
  for (const url of urls) yield* firstFound(pageAt(url, "/ready?vote"))
  const leads = (url: string) => Effect.map(pageAt(url, "/metrics"), (page = "") => /^synod_leads\b.* 1$/m.test(page))
  return yield* firstFound(
    Effect.map(Effect.forEach(urls, leads), (all) => all.includes(true) ? all.indexOf(true) : undefined),
  )
})

/** Starts a cluster whose nodes preload a module of this folder. Once it has a leader, the spare followers are killed. */
export const startProbed = Effect.fnUntraced(function* (probe: string, { members: size, running }: Size) {
  const program = ["--preload", `./bench/work/${probe}`, "bench/work/program.ts", "serve", "--log-level", "warn"]
  const { members, serve, urls } = yield* place({ size, program, settings })
  const nodes = yield* Effect.forEach(members, (member) => serve(member, "new"))
  const first = yield* Effect.raceAllFirst([leaderAmong(urls), ...nodes.map(endOf)])
  const leaderFirst = <A>(all: ReadonlyArray<A>) => Arr.rotate(all, -first)
  yield* Effect.forEach(leaderFirst(nodes).slice(running), ({ kill }) => kill)
  return {
    url: at(urls, first),
    nodes: leaderFirst(nodes).slice(0, running),
    client: yield* Layer.build(
      WebSocketClient.layer({ urls: leaderFirst(urls).slice(0, running), timeout: "1 minute" }),
    ),
  } satisfies ProbedCluster
})

/** Asks the probe of a node for its count. */
export const ask = <A>(node: Process, counted: Schema.Codec<A, unknown>): Effect.Effect<A, ProcessFailed> =>
  Effect.sync(() => Deno.kill(node.pid, "SIGUSR2")).pipe(
    Effect.andThen(node.hear(Schema.Struct({ counted }), '"counted"')),
    Effect.map(({ counted }) => counted),
  )
