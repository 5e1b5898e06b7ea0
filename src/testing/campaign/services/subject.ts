/**
 * A replicated service as the subject of a campaign, on the node that you deploy.
 *
 * @module
 */
import { Context, Effect } from "effect"
import { bearsLies } from "../../../protocols/Claims.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import { multiPaxos } from "../../../protocols/multipaxos/layer.ts"
import type { ReplicatedLogService } from "../../../protocols/ReplicatedLog.ts"
import type { Invariant } from "../../../replicated/Invariant.ts"
import type * as ReplicatedService from "../../../replicated/ReplicatedService.ts"
import { oneOf } from "../chance.ts"
import { reachable, serviceClaims } from "../claims.ts"
import type { Deployment } from "../node/Deployment.ts"
import { forwarding } from "../node/forwarding.ts"
import { drawFor, limitsOf, machinesOf, type Mix } from "../node/Mix.ts"
import { recoveryMs } from "../node/Recovery.ts"
import { scattering } from "../node/scattering.ts"
import { lenient, mishapSituations, nodeSituations } from "../node/situations.ts"
import type { Base } from "../node/software.ts"
import { type Load, start } from "../node/trial.ts"
import type { Setup, Stage, Subject } from "../Subject.ts"
import type { Tampering } from "../Tampering.ts"
import { claimsAmongLiars, drawAmongLiars } from "./amongLiars.ts"
import { answerMs, loadOf } from "./load.ts"
import { begin } from "./Play.ts"
import { type Script, scriptOf, Surroundings } from "./Script.ts"
import type { MakeWorkload } from "./Workload.ts"

/** How to test a service. */
export interface Options {
  /** What its clients do. Default: random requests that match its Schemas. */
  readonly workload?: MakeWorkload
  /** Invariants of the service, besides those that the program passes to `main`. Default: none. */
  readonly invariants?: ReadonlyArray<Invariant>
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

const kebab = (name: string): string => name.replace(/(?<=[a-z0-9])[A-Z]/g, (letter) => `-${letter}`).toLowerCase()

/** The clients of a workload on deployed nodes. */
export const loadOn = (deployment: Deployment, play: Parameters<typeof loadOf>[0], mix: Mix, stage: Stage): Load =>
  loadOf(play, mix, deployment.route, stage, (client, index) => {
    if (index < mix.forwarded) return forwarding(client, deployment, stage, index)
    // A new client cannot tell its cluster from a stranger at a member's address.
    return mix.accident === null ? scattering(client, deployment) : client
  })

/** A day on deployed nodes. */
export const setupOf = (mix: Mix, start: Setup["start"]): Setup => ({
  mix,
  nodes: machinesOf(mix),
  limits: limitsOf(mix),
  minority: mix.minority,
  boundMs: recoveryMs + answerMs,
  restoreMs: recoveryMs + answerMs,
  start,
})

const drawDeployed: (base: Base, script: Script, maxDrift: number) => Effect.Effect<Setup> = Effect
  .fnUntraced(function* (base, script, maxDrift) {
    const drawn = yield* drawFor(base.protocol)
    const mix = { ...drawn, maxDrift: Math.min(drawn.maxDrift, maxDrift), mishaps: yield* oneOf(0, 0, 0.1) }
    return setupOf(
      mix,
      Effect.fnUntraced(function* (stage) {
        const [play, own] = [yield* begin(script, stage), lenient(stage)]
        const software = { ...base, services: script.services, machine: play.machine }
        const trial = yield* start(mix, software, own, (deployment) => loadOn(deployment, play, mix, own))
        return { ...trial, ...play.judges }
      }),
    )
  })

/** The protocol under a service. */
export const Under: Context.Reference<LogProtocol> = Context.Reference<LogProtocol>("synod/campaign/Under", {
  defaultValue: () => multiPaxos,
})

/** The same service with the same clients, on another protocol. Its name then ends with that of the protocol. */
export const onProtocol = (subject: Subject, protocol: LogProtocol): Subject => {
  const bears = subject.bears.filter((one) => protocol.bears.includes(one))
  const usual = {
    ...subject,
    name: `${subject.name}-${protocol.name}`,
    protocol,
    takesProtocol: false,
    bears,
    situations: reachable(protocol, subject.situations),
    draw: Effect.provideService(subject.draw, Under, protocol),
  }
  return bearsLies(protocol) ? { ...usual, ...claimsAmongLiars(usual, protocol) } : usual
}

/**
 * Makes a subject from a service. Its nodes tolerate what the protocol of the log claims, and the accidents of their
 * operator. Its clients must get correct answers.
 */
export const ofService = (
  service: ReplicatedService.Any,
  { invariants = [], log = (same) => same, maxDrift, protocol, situations = [], tampering, workload }: Options = {},
): Subject => {
  const subject: Subject = {
    name: kebab(service.name),
    takesProtocol: true,
    ...serviceClaims([...nodeSituations, ...mishapSituations, ...situations]),
    draw: Effect.gen(function* () {
      const [program, base] = [yield* Surroundings, { protocol: yield* Under, tampering, log }]
      const script = scriptOf(service, workload, { ...program, invariants: [...program.invariants, ...invariants] })
      const idle = invariants.find((invariant) => !script.invariants.includes(invariant))
      if (idle !== undefined) {
        return yield* Effect.die(
          new Error(`the invariant "${idle.name}" is not about ${service.name}; pass it to main`),
        )
      }
      if (bearsLies(base.protocol)) return yield* drawAmongLiars(base, script)
      return yield* drawDeployed(base, script, maxDrift ?? Infinity)
    }),
  }
  return protocol === undefined ? subject : onProtocol(subject, protocol)
}
