/**
 * The machines of a day as their operator has them: what is installed on each, and how to start and stop it.
 *
 * @module
 */
import { Context, Deferred, Effect, FiberSet, type Scope } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import * as View from "../../../model/View.ts"
import type { NetworkService } from "../../../network/Network.ts"
import { atClientPort } from "../../../replicated/client/Discovery.ts"
import { warningOf } from "../../../replicated/replica/Diverged.ts"
import { Machine } from "../../../replicated/replica/Machine.ts"
import { pauseMs } from "../../../replicated/replica/PeerMonitor.ts"
import { HeapShare } from "../../../serve/memory.ts"
import { Parts } from "../../../serve/Parts.ts"
import type { Failure, Program } from "../../cluster/Process.ts"
import * as Site from "../../cluster/Site.ts"
import { calm } from "../chance.ts"
import { lease } from "../log/cluster.ts"
import type { Route } from "../services/clients.ts"
import type { Stage } from "../Subject.ts"
import { watchedCluster } from "../watchedCluster.ts"
import { foundersOf, machinesOf, type Mix, strangersOf } from "./Mix.ts"
import { announcing, partsOf, protocolsOf, type Software } from "./software.ts"
import { Traffic } from "../Traffic.ts"
import { Watch } from "./Watch.ts"

/** Turns the usual program of a machine into the one that it runs. */
export type Installation = (usual: Program) => Program

/** The usual program. */
export const usual: Installation = (same) => same

/** What is known of the machines, before they start. */
class Inventory {
  readonly installed: Map<NodeId, Installation>
  readonly traffic = new Traffic()
  readonly watch: Watch
  readonly #mix: Mix
  readonly #software: Software

  constructor(mix: Mix, software: Software, stage: Stage, initial: Installation) {
    const { protocol } = software
    const founders = foundersOf(mix)
    const first = View.first(founders.map((node) => ({ node, address: Site.addressOf(node) })), protocol.name)
    this.installed = new Map(founders.map((node) => [node, initial]))
    this.watch = new Watch(stage, first, protocol, protocolsOf(software)[0], [this.traffic])
    this.#mix = mix
    this.#software = software
  }

  /** Founders keep their first settings, however stale. Once the cluster has changed, a new disk needs `join`. */
  programOf(node: NodeId, isReplaced: boolean): Program | undefined {
    const { founders, members, number } = this.watch.latest
    const { lease: leased } = lease(this.#mix)
    const joins = !founders.includes(node) || (isReplaced && number > 1)
    const settings = {
      ...joins ? { join: View.namesOf(members).map(Site.clientPortOf).join() } : { members: Site.membersOf(founders) },
      ...leased && { lease: `${this.#mix.leaseMs} millis`, leaseClockDrift: leased.maxClockDrift },
      protocol: this.#software.protocol.name,
      snapshotBytes: this.#mix.compactAfterLength,
      ...this.#software.neighbours?.settings,
    }
    const software = { ...this.#software, services: this.#software.servicesAt?.(node) ?? this.#software.services }
    const references = Context.make(Parts, partsOf(software, this.#mix)).pipe(
      Context.add(Machine, this.#software.machine),
      // The tables of a day are tiny. On days with many snapshots, they still move into the store.
      Context.add(HeapShare, 0.05),
    )
    return this.installed.get(node)?.({ node, settings, references, admission: announcing(software) })
  }
}

type HandshakeListener = NonNullable<Site.Options["onHandshake"]>

/** No fault and no accident may make replicas differ. Returns once a node says that they do. */
const watchAlarms = Effect.fnUntraced(function* ({ statusOf }: Site.Site, machine: NodeId, stage: Stage) {
  while (true) {
    const [divergence] = (yield* Effect.delay(statusOf(machine), pauseMs))?.divergences ?? []
    if (divergence !== undefined) return stage.violated(`${machine} raised an alarm: ${warningOf(divergence)}`)
  }
})

/** Running machines. */
export interface Deployment {
  readonly site: Site.Site
  readonly watch: Watch
  readonly traffic: Traffic
  /** The members of the latest view. */
  readonly members: () => ReadonlyArray<NodeId>
  /** How a client reaches the present members, and follows them. */
  readonly route: () => Route
  /** Restarts a machine with a program, even one that a fault has crashed. */
  readonly start: (machine: NodeId, installation?: Installation) => Effect.Effect<void>
  /** Restarts a machine with the program that it has, unless it is down. */
  readonly restartIfUp: (machine: NodeId) => Effect.Effect<void>
  /** Kills the node of a machine, and leaves the machine idle. */
  readonly stop: (machine: NodeId) => Effect.Effect<void>
  /** Stops a node, and gives its machine an empty disk. */
  readonly wipe: (machine: NodeId) => Effect.Effect<void>
  /** Calls a listener after each handshake, until the scope closes. */
  readonly onHandshake: (listener: HandshakeListener) => Effect.Effect<void, never, Scope.Scope>
  /** Until the scope closes, a node may stop with these words. Returns an effect that waits until it has. */
  readonly expectStop: (machine: NodeId, words: string) => Effect.Effect<Effect.Effect<void>, never, Scope.Scope>
}

/** Starts the founders. A node that stops is a violation, unless a fault or an accident explains it. */
export const make: (
  mix: Mix,
  software: Software,
  stage: Stage,
  initial: Installation,
) => Effect.Effect<Deployment, never, Scope.Scope> = Effect
  .fnUntraced(function* (mix, software, stage, initial) {
    const inventory = new Inventory(mix, software, stage, initial)
    const { installed, traffic, watch } = inventory
    const expected = new Map<NodeId, { readonly words: string; readonly stopped: Deferred.Deferred<void> }>()
    const strangers = strangersOf(mix)
    const listeners = new Set<HandshakeListener>()
    const fork = yield* FiberSet.makeRuntime<never, void>()
    const onFailure = (machine: NodeId, { error: { message }, hasDiskFailed }: Failure) =>
      Effect.sync(() => {
        const expectation = expected.get(machine)
        if (expectation !== undefined && message.includes(expectation.words)) {
          Deferred.doneUnsafe(expectation.stopped, Effect.void)
        } else if (message.includes("a planted defect")) fork(restart(machine))
        // The nemesis restarts a node whose disk has failed.
        else if (!hasDiskFailed && !strangers.includes(machine)) stage.violated(`${machine} stopped: ${message}`)
      })
    const { network = (same: NetworkService) => same } = software.tampering ?? {}
    const tampering = { ...software.tampering, network: (own: NetworkService) => network(traffic.counted(own)) }
    const site: Site.Site = yield* Site.make({
      nodes: [...machinesOf(mix), ...strangers],
      links: calm,
      syncTime: mix.syncMs,
      programOf: (machine, isReplaced) => inventory.programOf(machine, isReplaced),
      onFailure,
      elsewhere: (address) => software.neighbours?.reach(address),
      onHandshake: (...handshake) => listeners.forEach((listener) => listener(...handshake)),
    }, (options) => watchedCluster({ ...options, defects: mix.defects }, watch, tampering))

    // A fault may crash a machine again while it starts.
    const restart = (machine: NodeId) => Effect.ignore(site.restart(machine))
    const reboot = (machine: NodeId, before: Effect.Effect<void>) =>
      Effect.uninterruptible(Effect.map(before, () => void fork(restart(machine))))
    const uninstall = (machine: NodeId) => Effect.sync(() => void installed.delete(machine))
    for (const machine of machinesOf(mix)) yield* Effect.forkScoped(watchAlarms(site, machine, stage))
    const members = () => View.namesOf(watch.latest.members)
    return {
      site: { ...site, nodes: machinesOf(mix), restart },
      watch,
      traffic,
      members,
      route: () => ({
        transports: members().map((node) => site.reach(Site.clientPortOf(node))),
        transportTo: atClientPort(site.reach),
      }),
      start: (machine, installation = usual) =>
        reboot(machine, Effect.sync(() => void installed.set(machine, installation))),
      restartIfUp: (machine) =>
        Effect.flatMap(site.up, (up) => up.includes(machine) ? reboot(machine, Effect.void) : Effect.void),
      stop: (machine) => reboot(machine, Effect.andThen(uninstall(machine), site.crash(machine))),
      wipe: (machine) => reboot(machine, Effect.andThen(uninstall(machine), site.loseDisk(machine))),
      onHandshake: (listener) =>
        Effect.asVoid(
          Effect.acquireRelease(
            Effect.sync(() => listeners.add(listener)),
            () => Effect.sync(() => listeners.delete(listener)),
          ),
        ),
      expectStop: Effect.fnUntraced(function* (machine, words) {
        const stopped = yield* Deferred.make<void>()
        expected.set(machine, { words, stopped })
        yield* Effect.addFinalizer(() => Effect.sync(() => expected.delete(machine)))
        return Deferred.await(stopped)
      }),
    }
  })
