/**
 * Runs a workload on the clients of a day.
 *
 * @module
 */
import { Effect, Random, Schedule } from "effect"
import { messageOf } from "../../../internal/messageOf.ts"
import { ReplicatedClient } from "../../../replicated/client/ReplicatedClient.ts"
import type { ReplicatedClientService } from "../../../replicated/client/ReplicatedClientService.ts"
import { boundMs } from "../log/Mix.ts"
import type { Mix } from "../node/Mix.ts"
import type { Load } from "../node/trial.ts"
import { awaitBusy } from "../quiet.ts"
import type { Stage } from "../Subject.ts"
import { Clients, type Route, timeoutMs } from "./clients.ts"
import type { Play } from "./Play.ts"

/** A call may wait at an isolated node until its client gives up, and so may the next one. */
export const answerMs: number = boundMs + 2 * timeoutMs

/** The pause between two attempts of an operation that must succeed. */
const spaced = Schedule.spaced("20 millis")

/** The clients of a workload. `via` may replace the client of the caller with this index. */
export const loadOf = (
  play: Pick<Play, "act" | "look" | "recording">,
  mix: Pick<Mix, "clients" | "rhythm" | "thinkMs">,
  route: () => Route,
  stage: Stage,
  via: (own: ReplicatedClientService, index: number) => ReplicatedClientService,
): Load => {
  const pool = new Clients(route, stage)
  const think = Effect.flatMap(Random.next, (drawn) => Effect.sleep(2 * drawn * mix.thinkMs))
  const pause = Effect.andThen(think, awaitBusy(mix.rhythm))
  let count = 0
  const named = <A>(use: (client: string) => Effect.Effect<A>) => Effect.suspend(() => use(`c${count++}`))
  let hasDied = false
  /** A workload that dies fails the day, which goes on so that it can be judged. */
  const attempt = (act: Play["act"], name: string) =>
    Effect.scoped(Effect.suspend(() => act(name))).pipe(
      Effect.updateService(ReplicatedClient, (own) => play.recording(own, name)),
      Effect.catchDefect((defect) =>
        Effect.sync(() => {
          if (!hasDied) stage.violated(`client ${name} died: ${messageOf(defect)}`, "defect")
          hasDied = true
        })
      ),
    )
  const insist = (act: Play["act"]) =>
    named((name) => Effect.asVoid(Effect.orDie(pool.as(Effect.retry(attempt(act, name), { schedule: spaced })))))
  const caller = (index: number) =>
    named((name) => {
      const call = Effect.andThen(pause, Effect.ignore(attempt(play.act, name)))
      // A client keeps to the cluster that it finds first, so it looks before an accident can mislead it.
      const calls = Effect.andThen(ReplicatedClient.use(({ status }) => status), Effect.forever(call))
      return pool.as(Effect.updateService(calls, ReplicatedClient, (own) => via(own, index)))
    })
  return {
    callers: Array.from({ length: mix.clients }, (_, index) => caller(index)),
    insist: insist(play.act),
    look: insist(play.look),
  }
}
