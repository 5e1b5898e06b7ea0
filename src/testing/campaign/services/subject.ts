/**
 * A replicated service as the subject of a campaign, on any replicated log.
 *
 * @module
 */
import { Effect, Fiber, Layer, Random, Schedule } from "effect"
import { Replica } from "../../../replicated/replica/Replica.ts"
import type * as ReplicatedService from "../../../replicated/ReplicatedService.ts"
import type { ReplicatedLogService } from "../../../protocols/ReplicatedLog.ts"
import { ReplicatedLog } from "../../../protocols/ReplicatedLog.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import { multiPaxos } from "../../../protocols/multipaxos/layer.ts"
import { oneOf } from "../chance.ts"
import { startCluster } from "../log/cluster.ts"
import { boundMs, canLose, drawFor } from "../log/Mix.ts"
import * as Operator from "../log/operator.ts"
import { serviceClaims } from "../claims.ts"
import type { Subject } from "../Subject.ts"
import type { Tampering } from "../Tampering.ts"
import { names } from "../watchedCluster.ts"
import { Clients, timeoutMs } from "./clients.ts"
import { randomCalls } from "./randomCalls.ts"
import type { MakeWorkload } from "./Workload.ts"

/** How to test a service. */
export interface Options {
  /**
   * What its clients do. Default: random requests that match its Schemas, checked against the service's own handlers.
   */
  readonly workload?: MakeWorkload
  /** Situations that a campaign should reach, besides those of every service. Default: none. */
  readonly situations?: ReadonlyArray<string>
  /** How far clock rates may differ, if the service relies on clocks. Default: it does not. */
  readonly maxDrift?: number
  /** The protocol of the log, which the subject's name then ends with. Default: Multi-Paxos. */
  readonly protocol?: LogProtocol
  /** Plants a bug between the nodes and their world. */
  readonly tampering?: Tampering
  /** Plants a bug between the replicas and their log. */
  readonly log?: (log: ReplicatedLogService) => ReplicatedLogService
}

/** Draws the settings of clients and replicas. */
const drawHabits = Effect.all({
  clients: oneOf(1, 3, 5),
  compactAfterLength: oneOf(1000, 5000, 1_000_000),
  sessionTimeToLiveMs: oneOf(10_000, 60_000),
  resignEveryMs: Operator.drawEveryMs,
})

/** A call may wait at an isolated node until its client gives up, and so may the next one. */
const answerMs = boundMs + 2 * timeoutMs

/** The pause between two attempts of an operation that must succeed. */
const spaced = Schedule.spaced("20 millis")

const kebab = (name: string): string => name.replace(/(?<=[a-z0-9])[A-Z]/g, (letter) => `-${letter}`).toLowerCase()

/**
 * Makes a subject from a service. Its nodes tolerate what the protocol of the log tolerates, and its clients must get correct
 * answers.
 */
export const ofService = (
  service: ReplicatedService.Any,
  { log = (same) => same, maxDrift, protocol, situations = [], tampering, workload = randomCalls(service) }: Options =
    {},
): Subject => ({
  name: [kebab(service.name), ...protocol === undefined ? [] : [protocol.name]].join("-"),
  ...serviceClaims(situations),
  draw: Effect.gen(function* () {
    const drawn = yield* drawFor(protocol ?? multiPaxos)
    const mix = { ...drawn, ...yield* drawHabits, maxDrift: Math.min(drawn.maxDrift, maxDrift ?? Infinity) }
    const { canLoseDisks, clients, compactAfterLength, maxDown, minority, sessionTimeToLiveMs, thinkMs } = mix
    const pause = Effect.flatMap(Random.next, (drawn) => Effect.sleep(2 * drawn * thinkMs))
    return {
      mix,
      nodes: names(mix.nodes),
      limits: { canLose: canLose(mix), canLoseDisks, maxDown, maxDrift: mix.maxDrift },
      minority,
      boundMs: answerMs,
      restoreMs: answerMs,
      start: Effect.fnUntraced(function* (stage) {
        const limits = { sessionTimeToLiveMs }
        const cluster = yield* startCluster(
          protocol ?? multiPaxos,
          mix,
          (id, own) =>
            Replica.layer({ id, services: [service], compactAfterLength, limits }).pipe(
              Layer.provideMerge(Layer.effect(ReplicatedLog, Effect.map(ReplicatedLog, log))),
              Layer.provide(own),
            ),
          stage,
          tampering,
        )
        const play = workload(stage)
        const pool = new Clients(cluster, stage)
        let count = 0
        const nextName = () => `c${count++}`
        const insist = (act: (client: string) => ReturnType<typeof play.act>) =>
          Effect.suspend(() => {
            const name = nextName()
            const again = Effect.retry(Effect.scoped(act(name)), { schedule: spaced })
            return Effect.asVoid(Effect.orDie(pool.as(again)))
          })
        const caller = Effect.suspend(() => {
          const name = nextName()
          return pool.as(Effect.forever(Effect.andThen(pause, Effect.ignore(Effect.scoped(play.act(name))))))
        })
        const operators = yield* Operator.start(cluster, mix.resignEveryMs)
        const callers = yield* Effect.replicateEffect(Effect.forkScoped(caller), clients)
        return {
          cluster,
          insist: () => insist(play.act),
          rest: Fiber.interruptAll([...callers, ...operators]),
          settle: insist(play.look),
          verdict: Effect.sync(play.verdict),
          ...play.told === undefined ? {} : { told: play.told },
        }
      }),
    }
  }),
})
