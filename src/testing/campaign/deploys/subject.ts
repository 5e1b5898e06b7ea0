/**
 * Days on which the nodes get other versions of a service, while faults strike.
 *
 * @module
 */
import { Deferred, Effect, Fiber, Option, Random } from "effect"
import type { Timers } from "../../../internal/time/Timers.ts"
import * as JsonLength from "../../../model/JsonLength.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import { CommandTooLong } from "../../../protocols/ReplicatedLog.ts"
import { toPart } from "../../../replicated/machine/chain/format.ts"
import { StateMachine } from "../../../replicated/machine/StateMachine.ts"
import { Customers, customerSituations, type Stock } from "../../deploys/Customers.ts"
import { depot } from "../../deploys/Depot.ts"
import { Rollouts, rolloutSituations } from "../../deploys/Rollouts.ts"
import { between, oneOf } from "../chance.ts"
import { serviceClaims } from "../claims.ts"
import type { Deployment } from "../node/Deployment.ts"
import * as NodeMix from "../node/Mix.ts"
import { lenient, mishapSituations } from "../node/situations.ts"
import type { Software } from "../node/software.ts"
import * as Node from "../node/trial.ts"
import { Clients } from "../services/clients.ts"
import { loadOn, setupOf, Under } from "../services/subject.ts"
import type { Stage, Subject, Trial } from "../Subject.ts"
import { Fleet } from "./Fleet.ts"
import { counting, machineSituations } from "./machine.ts"

/** Where a test can plant a bug. */
export interface Bug {
  /** The state machine of the nodes. */
  readonly machine?: typeof StateMachine
}

interface Mix extends NodeMix.Mix {
  readonly stock: Stock
  readonly deployEveryMs: number
  /** The longest command that the log takes; `null` for the protocol's own limit. */
  readonly maxLength: number | null
  /** The likelihood that a batch runs out of time, so that its leader asks for a hold. */
  readonly slowBatches: number
}

/** A table that gets new indexes at once, one of three slices, and one that does not fit into a command. */
const [small, large, heavy] = [{ count: 12, padding: 0 }, { count: 1100, padding: 0 }, { count: 600, padding: 900 }]

const drawMix: (protocol: LogProtocol) => Effect.Effect<Mix> = Effect.fnUntraced(function* (protocol) {
  const usual = yield* NodeMix.drawFor(protocol)
  const stock = yield* oneOf(small, small, small, small, small, large, large, heavy)
  return {
    ...usual,
    stock,
    accident: null,
    clients: Math.max(usual.clients, 3),
    thinkMs: Math.min(usual.thinkMs, 300),
    rhythm: { ...usual.rhythm, quietMs: Math.min(usual.rhythm.quietMs, 2000) },
    mishaps: yield* oneOf(0, 0.03, 0.1, 0.25),
    deployEveryMs: yield* oneOf(3000, 6000, 12_000),
    maxLength: stock === small ? yield* oneOf(null, null, 500) : null,
    slowBatches: yield* oneOf(0, 0, 0, 0.02),
  }
})

const limitedTo = (maxLength: number | null): Software["log"] => (log) => ({
  ...log,
  propose: (command) =>
    maxLength !== null && toPart(command) !== undefined && JsonLength.of(command) > maxLength
      ? Effect.fail(new CommandTooLong({ length: JsonLength.of(command), maxLength }))
      : log.propose(command),
})

/** Virtual time stands still during a batch. Here a slow one counts as a second, which is too long without a hold. */
const slowIf = (isSlow: () => boolean): NonNullable<Timers["within"]> => (limitMs, run) =>
  Option.filter(Option.some(run()), () => limitMs > 1000 || !isSlow())

/** Each client begins a few operations shortly after one another, so that several batches are under way. */
const loadOf = (customers: Customers, mix: Mix, stage: Stage, deployment: Deployment): Node.Load => {
  const one = Effect.flatMap(between(0, 20), (ms) => Effect.delay(Effect.ignore(customers.act), ms))
  const burst = Effect.flatMap(oneOf(1, 2, 4), (count) => Effect.replicateEffect(one, count, { concurrency: count }))
  const of = (act: typeof customers.look) =>
    loadOn(deployment, { act: () => act, look: () => customers.look, recording: (same) => same }, mix, stage)
  const follow = new Clients(deployment.route, stage).as(customers.follow)
  return { ...of(customers.probe), callers: [...of(burst).callers, follow] }
}

/** Notes a migration. Unless the members change, each of them must have had it. */
const noting = (fleet: Fleet, mix: Mix, { violated }: Stage) => (generation: number, isFirst: boolean): void => {
  fleet.generation = Math.max(fleet.generation, generation)
  const lacking = NodeMix.foundersOf(mix).find((node) => !fleet.hasHad(node, generation))
  if (isFirst || lacking === undefined || mix.changeEveryMs !== null) return
  violated(`migration ${generation} has begun, although ${lacking} has never had it`)
}

/** Whether a single member that fits the data is enough, because all are healed and the others hand over to it. */
const isOneEnough = ({ canLose, changeEveryMs, minority }: Mix, { failOver, handOver }: LogProtocol): boolean =>
  canLose === 0 && changeEveryMs === null && minority === "recovers too" && failOver && handOver

const judgesOf = (customers: Customers): Pick<Trial, "judged" | "verdict"> => ({
  verdict: Effect.sync(() => customers.verdict()),
  judged: () => ({
    "a call or a transaction, against the watches and a model": customers.seen.errands.length,
    "a read or a refusal, against that model": customers.seen.reads.length,
  }),
})

const start = Effect.fnUntraced(function* (mix: Mix, protocol: LogProtocol, bug: Bug, stage: Stage) {
  const { situations: { reached }, violated } = stage
  const [fleet, rollouts, customers] = [new Fleet(), new Rollouts(), new Customers(mix.stock, { reached, violated })]
  const [nodes, random, calm] = [NodeMix.machinesOf(mix), yield* Random.Random, yield* Deferred.make<void>()]
  const isSlow = () => !Deferred.isDoneUnsafe(calm) && random.nextDoubleUnsafe() < mix.slowBatches
  const software: Software = {
    ...{ protocol, services: [depot(0)], tampering: undefined, log: limitedTo(mix.maxLength) },
    ...mix.slowBatches > 0 && { within: slowIf(isSlow) },
    servicesAt: (node) => [depot(fleet.versionOf(node))],
    machine: counting(bug.machine ?? StateMachine, stage, noting(fleet, mix, stage)),
  }
  const { deployment, ...trial } = yield* Node.start(mix, software, stage, (at) => loadOf(customers, mix, stage, at))
  const install = fleet.install.bind(fleet, deployment)
  const deploying = yield* rollouts.run({ nodes, everyMs: mix.deployEveryMs, install, reached }).pipe(
    Effect.raceFirst(Deferred.await(calm)),
    Effect.andThen(fleet.keepFit(deployment, isOneEnough(mix, protocol) ? nodes.slice(0, 1) : nodes)),
    Effect.forkScoped,
  )
  // The restart of all nodes is the last deploy.
  const finish = Effect.map(Fiber.interrupt(deploying), () => nodes.forEach((node) => fleet.give(node, rollouts.final)))
  const faultsEnded = () => void Deferred.doneUnsafe(calm, Effect.void)
  return { ...trial, ...judgesOf(customers), faultsEnded, rest: Effect.andThen(trial.rest, finish) } satisfies Trial
})

/** Deploys of one service's versions as a subject. `bug` can plant a bug. */
export const deploys = (bug: Bug = {}): Subject => ({
  name: "deploys",
  takesProtocol: true,
  needsWriteSets: true,
  ...serviceClaims([...rolloutSituations, ...machineSituations, ...mishapSituations, ...customerSituations]),
  draw: Effect.gen(function* () {
    const protocol = yield* Under
    const mix = yield* drawMix(protocol)
    return setupOf(mix, (stage) => start(mix, protocol, bug, lenient(stage)))
  }),
})
