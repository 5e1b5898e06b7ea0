/**
 * Serves a page on which a reader steps through models, on their real roles.
 *
 * @module
 */
import { Console, Effect, Schema, type Scope, Semaphore } from "effect"
import { checkOptions } from "../../internal/options.ts"
import * as Layout from "../explore/Layout.ts"
import { InvalidModel } from "../explore/Layout.ts"
import type { History, Model } from "../explore/Model.ts"
import { look, type PositionState, search, type ServedModel, type Work } from "./answers.ts"
import { type PageState, Position } from "./api.ts"
import * as Http from "./http.ts"
import { maxRequestSeconds } from "./limits.ts"
import { worldInWords } from "./menu.ts"
import { page } from "./page.ts"

/** A model, whatever the type of its history. */
export interface AnyModel extends Omit<Model<never>, "history"> {
  /** What happens in it, in a sentence or two. The page shows this below its name. */
  readonly about?: string
  /** A search in this model stops after this many states, if `Options` allow more. For a model without end. */
  readonly maxStates?: number
  /** The history variable, if the properties need one. */
  readonly history?: History<unknown>
}

/** Where to listen, and how far to search. */
export interface Options {
  /** The port on 127.0.0.1; 0 takes any free one. Default: 7300, so that links still work after a restart. */
  readonly port?: number
  /** A search stops after this many states. Default: 1 million. */
  readonly maxStates?: number
}

/** The page cannot be served with these models and options. `problem` says how to fix it. */
export class NotServed extends Schema.TaggedError<NotServed>()("NotServed", { problem: Schema.String }) {
  /** The problem. */
  override get message(): string {
    return `cannot serve the page: ${this.problem}`
  }
}

const problemWith = (models: ReadonlyArray<AnyModel>, { maxStates, port }: Required<Options>): string | undefined => {
  const duplicate = models.find(({ name }, index) => models.findIndex((other) => other.name === name) < index)
  if (duplicate !== undefined) {
    return `two models have the name "${duplicate.name}", which links use; rename one of them`
  }
  if (!Number.isInteger(port) || port < 0 || port > 65535) return `the port is ${port}; use a number from 0 to 65535`
  if (!(maxStates >= 1)) return `maxStates is ${maxStates}; use a number from 1`
}

const validate = Effect.fnUntraced(function* (models: ReadonlyArray<AnyModel>, limit: number) {
  const byName = new Map<string, ServedModel>()
  for (const any of models) {
    // A model's properties only ever get its own history.
    const model = any as Model
    const maxStates = Math.min(any.maxStates ?? limit, limit)
    byName.set(model.name, { model, layout: yield* Layout.make(model), world: worldInWords(any), maxStates })
  }
  return byName
})

/** Does the work, and lets other requests in at each pause. */
const finish = (work: Work): Effect.Effect<PositionState, Http.Refused> =>
  Effect.gen(function* () {
    for (let pause = work.next();; pause = work.next()) {
      if (pause.done === true) return pause.value
      yield* Effect.yieldNow
    }
  }).pipe(
    Effect.catchDefect((defect) =>
      defect instanceof InvalidModel ? new Http.Refused({ status: 422, message: defect.message }) : Effect.die(defect)
    ),
    Effect.timeoutOrElse({
      duration: `${maxRequestSeconds} seconds`,
      orElse: () =>
        new Http.Refused({ status: 503, message: `it gave up after ${maxRequestSeconds} seconds, without a result` }),
    }),
  )

const decode = Schema.decodeUnknownEffect(Schema.fromJsonString(Position))

/**
 * Serves the page until the scope closes, and returns its URL. With several models, the page has a chooser. Their
 * names must differ, because links use them.
 */
export const listen: (
  models: ReadonlyArray<AnyModel>,
  options?: Options,
) => Effect.Effect<string, InvalidModel | NotServed, Scope.Scope> = Effect.fnUntraced(
  function* (models, options = {}) {
    checkOptions("Stepper.listen", options, { port: "number", maxStates: "number" })
    const { maxStates = 1_000_000, port = 7300 } = options
    const [first] = models
    if (first === undefined) return yield* new NotServed({ problem: "there is no model; pass at least one" })
    const problem = problemWith(models, { maxStates, port })
    if (problem !== undefined) return yield* new NotServed({ problem })
    const byName = yield* validate(models, maxStates)
    const post = (permits: number, work: (served: ServedModel, position: Position) => Work) => {
      const turns = Semaphore.makeUnsafe(permits)
      return Effect.fnUntraced(function* (body: string): Effect.fn.Return<PageState, Http.Refused> {
        const position = yield* Effect.mapError(
          decode(body),
          ({ message }) => new Http.Refused({ status: 400, message }),
        )
        const served = byName.get(position.model)
        if (served === undefined) {
          return yield* new Http.Refused({ status: 404, message: `this server has no model "${position.model}"` })
        }
        const seen = yield* turns.withPermit(finish(work(served, position)))
        return { ...seen, world: served.world, models: [...byName.keys()] }
      })
    }
    const posts = new Map([
      ["/look", post(4, look)],
      // One at a time, since a search takes much memory.
      ["/search", post(1, search)],
    ])
    return yield* Effect.mapError(
      Http.listen({ page: page(first.name), posts }, port),
      ({ problem }) => new NotServed({ problem: `port ${port} cannot be opened (${problem}); choose another` }),
    )
  },
)

/**
 * Serves the page and prints its URL. It runs until it is interrupted.
 *
 * The menu lists the steps that the model still allows. A step that changes nothing does not count against `faults`. A
 * `"set"` network never forgets a message, so a search may still deliver one that you have lost. If you go back and
 * choose another step, it replaces the later ones. The browser's Back button undoes anything.
 *
 * States and messages appear by their fields: a log by its slots, a map by its keys, and a ballot as `3.a`. What the
 * last step changed is highlighted, with its old value, and the messages that it sent are marked "new". Large values
 * are folded, and open where they changed. Click a fold, or press Enter on it, to keep it open or closed from step to
 * step.
 *
 * The page judges each property on the steps so far. An `eventually` or `leadsTo` property is violated if it is due and
 * nothing more has to happen. A handler that would fail in the next step is a violation too.
 *
 * "Search from here" also names the `sometimes` goals that it cannot reach. It gives up after `maxStates` states
 * (`--max-states` on the command line), 512 MiB or a minute. In the endless world `free` it gives up after 30,000
 * states, so it finds only what is a few steps away.
 *
 * The page's address holds the model's name and up to 1,000 steps. A reload repeats the steps for as long as they are
 * possible. The server listens on 127.0.0.1 only, and keeps nothing between requests.
 *
 * @example
 * ```ts
 * import { PaxosWorlds, RaftWorlds, Stepper } from "@synod/synod/testing"
 *
 * const program = Stepper.serve([PaxosWorlds.duel("Paxos"), RaftWorlds.takeover("Raft")])
 * ```
 */
export const serve = (
  models: ReadonlyArray<AnyModel>,
  options?: Options,
): Effect.Effect<never, InvalidModel | NotServed> =>
  listen(models, options).pipe(
    Effect.flatMap((url) => Console.log(`Open ${url} in a browser. Press Ctrl-C to stop.`)),
    Effect.andThen(Effect.never),
    Effect.scoped,
  )
