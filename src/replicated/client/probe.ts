/**
 * Asks nodes for their status.
 *
 * @module
 */
import { Clock, Effect, Result } from "effect"
import type { Deadlines } from "../../internal/time/Deadlines.ts"
import { AskStatus, type Request, type Response, type Status } from "../wire/messages.ts"
import type { Discovery } from "./Discovery.ts"
import { Unavailable } from "./errors.ts"
import { Question } from "./Inquiry.ts"
import type { Asker, Link } from "./Link.ts"
import type { NodeStatus } from "./ReplicatedClientService.ts"
import type { Limited } from "./Turns.ts"

const failAt = ({ address }: Link, problem: string) =>
  Effect.fail(new Unavailable({ problem: `${address}: ${problem}` }))

/** Sends one request to a link's node. Fails as soon as the link turns out to be broken. */
export const askOnce = (
  link: Link,
  deadlines: Deadlines<Limited>,
  request: (id: number) => Request,
): Effect.Effect<Response, Unavailable> =>
  Effect.callback((resume) => {
    const question = new Question(request, () => {})
    const stop = () => {
      question.end()
      deadlines.stop(limited)
      ignore()
    }
    const finish = (outcome: Effect.Effect<Response, Unavailable>) => {
      stop()
      resume(outcome)
    }
    const fail = (problem: string) => finish(failAt(link, problem))
    const limited: Limited = { expire: () => fail("no answer came in time") }
    const asker: Asker = {
      opened: () => link.ask(question, asker),
      slow: () => {},
      silent: () => {},
      lost: (_, problem) =>
        typeof problem === "string"
          ? fail(problem)
          : finish(Effect.fail(new Unavailable({ problem: problem.message }))),
      take: (_link, _question, response) => finish(Effect.succeed(response)),
      retry: () => {},
    }
    const ignore = link.tell(asker)
    deadlines.start(limited)
    if (link.isOpen) link.ask(question, asker)
    else link.open()
    return Effect.sync(stop)
  })

/** The status of a link's node. A peer gives the digest of its catalog. */
export const probe = (
  link: Link,
  deadlines: Deadlines<Limited>,
  catalog?: number,
): Effect.Effect<Status, Unavailable> =>
  Effect.flatMap(
    askOnce(link, deadlines, (id) => AskStatus({ id, ...catalog !== undefined && { isPeer: true, catalog } })),
    (response) =>
      response._tag === "Status"
        ? Effect.succeed(response)
        : failAt(link, response._tag === "Invalid" ? response.problem : `it answered ${response._tag}`),
  )

/** How long to wait for a node that the cluster has left. Its machine may well be gone. */
const formerNodeTimeout = "1 second"

/** The ways in which a client asks its nodes. */
export interface Prober {
  readonly ask: (link: Link) => Effect.Effect<Status, Unavailable>
  /** If `ask` fails, this may still get the status of a node that the client must not learn from. */
  readonly askAnyway: (link: Link) => Effect.Effect<Status, Unavailable> | undefined
  readonly isRefused: (link: Link) => boolean
}

/** The status of a node whose link was dropped, if it still runs. */
const probeFormer = (link: Link, { ask }: Prober): Effect.Effect<ReadonlyArray<NodeStatus>> => {
  const twin = link.twin()
  return ask(twin).pipe(
    Effect.timeout(formerNodeTimeout),
    Effect.match({
      onSuccess: (status) => [{ address: link.address, status: Result.succeed(status) }],
      onFailure: () => [],
    }),
    Effect.ensuring(Effect.sync(() => twin.close())),
  )
}

/** The status of every node, including those that the answers reveal, and those that turn out to have left but still run. */
export const probeAll = (
  links: ReadonlyArray<Link>,
  prober: Prober,
  discovery: Discovery | undefined,
): Effect.Effect<ReadonlyArray<NodeStatus>> =>
  Effect.gen(function* () {
    const { ask, askAnyway, isRefused } = prober
    const found = new Map<Link, NodeStatus>()
    const missing = () => links.filter((link) => !found.has(link))
    const note = Effect.fnUntraced(function* (link: Link) {
      const askedMs = yield* Clock.currentTimeMillis
      const status = yield* Effect.result(ask(link))
      const [clockMs, answeredMs] = [Result.getOrUndefined(status)?.clockMs, yield* Clock.currentTimeMillis]
      const again = Result.isFailure(status) ? askAnyway(link) : undefined
      const shown = again === undefined ? status : yield* Effect.result(again)
      found.set(link, {
        address: link.address,
        status: shown,
        ...Result.isFailure(shown) && isRefused(link) && { isRefused: true },
        ...clockMs !== undefined && { aheadMs: { least: clockMs - answeredMs, most: clockMs - askedMs } },
      })
      const view = Result.getOrUndefined(status)?.view
      if (view !== undefined) discovery?.hear(view)
    })
    while (missing().length > 0) yield* Effect.forEach(missing(), note, { concurrency: "unbounded" })
    const current = links.flatMap((link) => discovery?.isAlias(link) ? [] : found.get(link) ?? [])
    const dropped = [...found.keys()].filter((link) => !links.includes(link))
    const former = yield* Effect.forEach(dropped, (link) => probeFormer(link, prober), { concurrency: "unbounded" })
    return [...current, ...former.flat()]
  })
