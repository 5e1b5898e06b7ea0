/**
 * A replicated service as the subject of a campaign, on the node that you deploy.
 *
 * @module
 */
import { Effect, Random, Schedule } from "effect"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import { multiPaxos } from "../../../protocols/multipaxos/layer.ts"
import type { ReplicatedLogService } from "../../../protocols/ReplicatedLog.ts"
import { ReplicatedClient } from "../../../replicated/client/ReplicatedClient.ts"
import type * as ReplicatedService from "../../../replicated/ReplicatedService.ts"
import { serviceClaims } from "../claims.ts"
import { boundMs } from "../log/Mix.ts"
import type { Deployment } from "../node/Deployment.ts"
import { forwarding } from "../node/forwarding.ts"
import { drawFor, limitsOf, machinesOf, type Mix } from "../node/Mix.ts"
import { recoveryMs } from "../node/Recovery.ts"
import { lenient, nodeSituations } from "../node/situations.ts"
import { type Load, start } from "../node/trial.ts"
import { awaitBusy } from "../quiet.ts"
import type { Stage, Subject } from "../Subject.ts"
import type { Tampering } from "../Tampering.ts"
import { Clients, timeoutMs } from "./clients.ts"
import { randomCalls } from "./randomCalls.ts"
import type { MakeWorkload, Workload } from "./Workload.ts"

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
  /** The protocol with which the cluster starts, which the subject's name then ends with. Default: Multi-Paxos. */
  readonly protocol?: LogProtocol
  /** Plants a bug between the nodes and their world. */
  readonly tampering?: Tampering
  /** Plants a bug between the replicas and their log. */
  readonly log?: (log: ReplicatedLogService) => ReplicatedLogService
}

/** A call may wait at an isolated node until its client gives up, and so may the next one. */
const answerMs = boundMs + 2 * timeoutMs

/** The pause between two attempts of an operation that must succeed. */
const spaced = Schedule.spaced("20 millis")

const kebab = (name: string): string => name.replace(/(?<=[a-z0-9])[A-Z]/g, (letter) => `-${letter}`).toLowerCase()

/** The clients of a workload. */
const loadOf = (play: Workload, mix: Mix, deployment: Deployment, stage: Stage): Load => {
  const pool = new Clients(deployment.route, stage)
  const think = Effect.flatMap(Random.next, (drawn) => Effect.sleep(2 * drawn * mix.thinkMs))
  const pause = Effect.andThen(think, awaitBusy(mix.rhythm))
  let count = 0
  const named = <A>(use: (client: string) => Effect.Effect<A>) => Effect.suspend(() => use(`c${count++}`))
  const insist = (act: Workload["act"]) =>
    named((name) => Effect.asVoid(Effect.orDie(pool.as(Effect.retry(Effect.scoped(act(name)), { schedule: spaced })))))
  const caller = (index: number) =>
    named((name) => {
      const call = Effect.andThen(pause, Effect.ignore(Effect.scoped(play.act(name))))
      // A client keeps to the cluster that it finds first, so it looks before an accident can mislead it.
      const calls = Effect.andThen(ReplicatedClient.use(({ status }) => status), Effect.forever(call))
      if (index >= mix.forwarded) return pool.as(calls)
      return pool.as(Effect.updateService(calls, ReplicatedClient, (own) => forwarding(own, deployment, stage, index)))
    })
  return {
    callers: Array.from({ length: mix.clients }, (_, index) => caller(index)),
    insist: insist(play.act),
    look: insist(play.look),
  }
}

/**
 * Makes a subject from a service. Its nodes tolerate what the protocol of the log tolerates, and the accidents of their
 * operator. Its clients must get correct answers.
 */
export const ofService = (
  service: ReplicatedService.Any,
  { log = (same) => same, maxDrift, protocol, situations = [], tampering, workload = randomCalls(service) }: Options =
    {},
): Subject => ({
  name: [kebab(service.name), ...protocol === undefined ? [] : [protocol.name]].join("-"),
  ...serviceClaims([...nodeSituations, ...situations]),
  draw: Effect.gen(function* () {
    const software = { service, protocol: protocol ?? multiPaxos, tampering, log }
    const drawn = yield* drawFor(software.protocol)
    const mix = { ...drawn, maxDrift: Math.min(drawn.maxDrift, maxDrift ?? Infinity) }
    return {
      mix,
      nodes: machinesOf(mix),
      limits: limitsOf(mix),
      minority: mix.minority,
      boundMs: recoveryMs + answerMs,
      restoreMs: recoveryMs + answerMs,
      start: Effect.fnUntraced(function* (stage) {
        const [play, own] = [workload(stage), lenient(stage)]
        const trial = yield* start(mix, software, own, (deployment) => loadOf(play, mix, deployment, own))
        return { ...trial, verdict: Effect.sync(play.verdict), ...play.told === undefined ? {} : { told: play.told } }
      }),
    }
  }),
})
