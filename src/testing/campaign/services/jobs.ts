/**
 * Ends the jobs of actors without their real workers. Their results are drawn from their Schemas.
 *
 * @module
 */
import { Arbitrary, Array, Effect, Random, Schema } from "effect"
import type * as Rpc from "effect/rpc/Rpc"
import { resultProcedureOf } from "../../../actors/admin.ts"
import type { StandIn } from "../../../actors/jobs/StandIn.ts"
import type { Work } from "../../../actors/jobs/Work.ts"
import * as Outbox from "../../../actors/Outbox.ts"
import type { State } from "../../../actors/Type.ts"
import type { Procedure } from "../../../replicated/client/calls.ts"
import { keysOf } from "../../../replicated/machine/service/annotations.ts"
import type { Services } from "../../../serve/services.ts"
import { withRuns } from "../../cluster/jobs.ts"
import type { Dice } from "../../faults/Dice.ts"
import { sleepAbout } from "../chance.ts"
import type { Replay } from "./audit/Replay.ts"

const prefix = resultProcedureOf("")

/** The job whose results a procedure takes, if any. */
export const jobOf = (rpc: Rpc.Any): string | undefined =>
  keysOf(rpc) !== undefined && rpc._tag.startsWith(prefix) ? rpc._tag.slice(prefix.length) : undefined

/** A day that has failed after such a result lists this as not judged. */
export const afterDrawnResult = (job: string): string =>
  `the rest of a day in which the job ${job} got a drawn result that its own code may never give; give it a stand-in`

/** The note for a failure that needs such a result. */
export const drawnResultInWords = (job: string): string =>
  `The result of ${job} was drawn from its Schemas. If the job cannot end so, or makes calls first, give it a stand-in.`

/** The average time of an attempt whose result is drawn. */
const attemptMs = 100

const drawingResults = ({ result }: Work): Work["run"] =>
  Effect.fnUntraced(function* () {
    yield* sleepAbout(attemptMs)
    const options = { size: 4, count: 1, seed: yield* Random.nextInt }
    const drawn = yield* Effect.orDie(Arbitrary.sampleEffect(Arbitrary.schema(result), options))
    return yield* Effect.fromResult(Array.getUnsafe(drawn, 0))
  })

/** The services with workers that run these stand-ins. The attempts at any other job end at random. */
export const withStandIns = (services: Services, standIns: ReadonlyArray<StandIn>): Services =>
  withRuns(services, (work) => standIns.find(({ job }) => job.name === work.name)?.run ?? drawingResults(work))

const decodeResult = Schema.decodeUnknownSync(Schema.Struct({ payload: Schema.Struct({ result: Schema.Json }) }))

/** A call that ends a running job with one of these results; `undefined` if no job of the drawn kind runs. */
export const drawEnding = (replay: Replay, results: ReadonlyArray<Procedure>, dice: Dice): Procedure | undefined => {
  const drawn = results[dice.below(results.length)]
  if (drawn === undefined) return undefined
  const { payload, procedure, service } = drawn
  // Only the service of an actor takes results.
  const { outbox } = (replay.instanceOf(service).value as State).system
  const running = [...outbox].filter(Outbox.isJob).filter((entry) =>
    resultProcedureOf(entry.procedure) === procedure && Outbox.isFirst(outbox, entry)
  )
  const job = running[dice.below(running.length)]
  if (job === undefined) return undefined
  const result = JSON.stringify(decodeResult(payload).payload.result)
  return { service, procedure: "_finish", payload: { entry: Outbox.keyOf(job), id: job.id, result, error: null } }
}
