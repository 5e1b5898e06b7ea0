/**
 * Any protocol for generic broadcast as the subject of a campaign.
 *
 * @module
 */
import { Clock, Effect, Random, Schedule } from "effect"
import { memoize } from "effect/Function"
import { counted } from "../../../internal/counted.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import type { GenericProtocol } from "../../../protocols/generic/GenericProtocol.ts"
import { type Access, readsAndWrites } from "../../../protocols/generic/relations.ts"
import { GenericBroadcast } from "../../../protocols/GenericBroadcast.ts"
import { Checker, format, missingAt } from "../../checking/GenericHistory.ts"
import { oneOf, pick, together } from "../chance.ts"
import type { Stage, Subject, Tampering } from "../Subject.ts"
import type { Judged } from "../Verdict.ts"
import type { Watcher } from "../watchedCluster.ts"
import { type Clients, currentInstances, ofRoles, type Scene, type Usage } from "./ofRoles.ts"

type Milestone = "committed" | "executed"

const situations = {
  abandoned: "a command that its client gave up",
  late: "a command that ran after its client gave it up",
}

/** How soon a node executes a new command, or all chosen ones. It may have to recover a chain of others first. */
const boundMs = 5000

/** Clients that read and write a few keys. Some commands have two keys, so that conflicts form chains and rings. */
class GenericClients implements Clients {
  readonly #abandoned: Array<string> = []
  /** The nodes that must go on after the faults. */
  readonly #healed = new Set<NodeId>()
  #orderedInFaults = 0
  readonly #scene: Scene<GenericBroadcast>
  readonly #checker: Checker

  constructor(scene: Scene<GenericBroadcast>, checker: Checker) {
    this.#scene = scene
    this.#checker = checker
  }

  /** All clients wake at the same moments, so that their commands compete. */
  client(node: NodeId): Effect.Effect<never> {
    const periodMs = 2 * this.#scene.config.thinkMs
    return Effect.forever(Effect.gen({ self: this }, function* () {
      yield* Effect.sleep(yield* Random.nextBetween(1, 30))
      const keys = yield* this.#keys()
      for (let left = yield* oneOf(0, 1, 3); left > 0; left--) {
        const [one, other] = [yield* pick(keys), yield* pick(keys)]
        const operation = yield* oneOf<Access>(
          { reads: [one], writes: [] },
          { reads: [], writes: [one] },
          { reads: [one], writes: [other] },
        )
        if (!(yield* this.#call(node, operation, yield* oneOf<Milestone>("committed", "executed")))) break
      }
      yield* Effect.sleep(periodMs - (yield* Clock.currentTimeMillis) % periodMs)
    }))
  }

  insist(node: NodeId): Effect.Effect<void> {
    this.#healed.add(node)
    const call = Effect.flatMap(this.#keys(), (writes) => this.#call(node, { reads: [], writes }, "executed"))
    return Effect.asVoid(Effect.repeat(call, { schedule: Schedule.spaced(1), until: (isDone) => isDone }))
  }

  rested(): Effect.Effect<void> {
    return Effect.forEach(this.#healed, (node) => this.insistOnAll(node), together)
  }

  insistOnAll(node: NodeId): Effect.Effect<void> {
    const missing = Effect.sync(() => missingAt(this.#checker.history, node))
    const patiently = { schedule: Schedule.spaced(50), times: boundMs / 50 }
    return Effect.map(Effect.repeat(missing, { ...patiently, until: (ids) => ids.length === 0 }), (ids) => {
      if (ids.length === 0) return
      const what = `${counted(ids.length, "chosen command")} within ${boundMs} ms, starting with ${ids[0]}`
      this.#scene.stage.violated(`${node} did not execute ${what}`, "liveness")
    })
  }

  faultsEnded(): void {
    const entries = [...this.#checker.history.commands.values()]
    this.#orderedInFaults = entries.filter(({ after, status }) => status === "executed" && after.size > 0).length
  }

  /** The watcher has reported each violation at its moment. */
  verdict(): ReadonlyArray<string> {
    const { reached } = this.#scene.stage.situations
    for (const id of this.#abandoned) {
      reached(situations.abandoned)
      if (this.#checker.history.commands.get(id)?.status === "executed") reached(situations.late)
    }
    return []
  }

  judged(): Judged {
    return { "the order of conflicting commands during faults": this.#orderedInFaults }
  }

  #keys(): Effect.Effect<ReadonlyArray<string>> {
    const { instances, turnMs } = this.#scene.config
    // Keys outlast a fault, so that new commands meet those which it has left undecided.
    return currentInstances({ instances: instances + 1, turnMs: Math.max(turnMs, 2000) })
  }

  /** Submits a command, and returns whether it got so far. */
  #call(node: NodeId, operation: Access, awaited: Milestone): Effect.Effect<boolean> {
    return Effect.isSuccess(
      this.#scene.cluster.on(node)(Effect.gen({ self: this }, function* () {
        const submission = yield* (yield* GenericBroadcast).submit(operation)
        yield* Effect.onError(submission[awaited], () => Effect.sync(() => this.#abandoned.push(submission.command.id)))
      })),
    )
  }
}

const watcherOf = (checker: Checker, stage: Stage): Watcher => {
  const { violations } = checker.history
  return {
    observe: (event) => {
      const known = violations.length
      checker.observe(event)
      for (const violation of violations.slice(known)) stage.violated(format(violation))
    },
    loaded: () => {},
  }
}

/** How a protocol for generic broadcast is used and judged. */
export const usageOf = (protocol: GenericProtocol): Usage<GenericBroadcast> => {
  const checkerOf = memoize((_: Stage) => new Checker({ ...readsAndWrites, orderedAt: protocol.orderedAt }))
  return {
    layer: (options) => protocol.layer({ ...options, ...readsAndWrites }),
    situations: Object.values(situations),
    boundMs,
    checks: (_, stage) => ({ watchers: [watcherOf(checkerOf(stage), stage)], judged: {} }),
    clients: (scene) => new GenericClients(scene, checkerOf(scene.stage)),
  }
}

/** A protocol for generic broadcast as a subject. `tampering` can plant a bug. */
export const ofGeneric = (protocol: GenericProtocol, tampering?: Tampering): Subject =>
  ofRoles(protocol, usageOf(protocol), tampering)
