/**
 * Two-phase commit with a replicated coordinator. The roles are the same. The coordinator runs on the leader of a
 * replicated log, and that log is its disk. To the participants, a change of leader looks like a restart.
 *
 * @module
 */
import { Effect, Equal, Fiber, Layer, Option, Schema, type Scope, Stream } from "effect"
import { knobs } from "../../internal/knobs.ts"
import { checkOptions, type Forms, only } from "../../internal/options.ts"
import { NodeId } from "../../model/NodeId.ts"
import { advance, Slot } from "../../model/Slot.ts"
import { type Envelope, Network, type NetworkService, type NodeIdTaken } from "../../network/Network.ts"
import * as Node from "../../runtime/Node.ts"
import { nodeForms } from "../../runtime/options.ts"
import { Storage, StorageError, type StorageService, type Write } from "../../storage/Storage.ts"
import { AtomicCommit } from "../AtomicCommit.ts"
import * as Commit from "../commit/layer.ts"
import { commitForms } from "../commit/layer.ts"
import { logForms, type Refused } from "../log/layer.ts"
import type { LogProtocol } from "../log/LiteralProtocol.ts"
import type { Tuning } from "../log/settings.ts"
import { type DecidedSlot, maxPartLength, type NodeFailed, type ReplicatedLogService } from "../ReplicatedLog.ts"
import { Signal } from "../Signal.ts"
import { makeCoordinator, makeParticipant } from "./roles.ts"

// ---------------------------------------------------------------------------------------------------------------------
// The coordinator's disk, kept in a replicated log.
//
// A sync is one command. It names the version of the disk that it builds on, and has no effect on any other version. So
// a deposed coordinator cannot overwrite a decision that it has not seen, and a duplicate in the log does no harm.

/** Cells at a version: in a command those that change, in a snapshot all. A cell that is set to `null` is dropped. */
const Cells = Schema.Struct({
  version: Schema.Natural,
  cells: Schema.Array(Schema.Tuple([Schema.String, Schema.Json])),
})
type Cells = typeof Cells.Type
const decode = Schema.decodeUnknownEffect(Cells)
const decodeSnapshot = Schema.decodeEffect(Schema.fromJsonString(Cells))

const failing = (operation: StorageError["operation"]) => ({ message }: Error) =>
  new StorageError({ operation, problem: message })

/** One node's replica of the disk. It holds cells, but no logs. */
export class ReplicatedDisk {
  readonly #log: ReplicatedLogService
  readonly #applied = new Signal<never>()
  #cells = new Map<string, Schema.Json>()
  #version = 0
  /** The command that made this version, if it is known. */
  #last: Cells | undefined
  #next = Slot.make(0)
  #snapshotEnd = this.#next

  constructor(log: ReplicatedLogService) {
    this.#log = log
  }

  /** Applies the log until the node stops. */
  get follow(): Effect.Effect<never, NodeFailed | Schema.SchemaError> {
    return Effect.suspend(() => Stream.runForEach(this.#log.decidedSlots(this.#next), (slot) => this.#apply(slot)))
      .pipe(
        Effect.catchTag("Compacted", () => this.#restore()),
        Effect.forever,
        Effect.raceFirst(this.#compacting),
      )
  }

  /** The disk for one life of a coordinator. A sync fails if another coordinator has written since the load. */
  open(): StorageService {
    let version = 0
    const pending: Array<Write> = []
    return {
      load: Effect.gen({ self: this }, function* () {
        yield* this.#reach(yield* Effect.mapError(this.#log.readIndex, failing("load")))
        version = this.#version
        return { cells: new Map(this.#cells), logs: new Map() }
      }),
      write: (writes) => {
        for (const write of writes) pending.push(write)
      },
      sync: Effect.gen({ self: this }, function* () {
        const cells = pending.splice(0).map((write) =>
          write._tag === "SetCell" ? [write.cell, write.value ?? null] : write
        )
        const command = yield* Effect.orDie(decode({ version: version++, cells }))
        const { slot } = yield* Effect.mapError(this.#log.propose(command), failing("sync"))
        yield* this.#reach(advance(slot))
        if (Equal.equals(this.#last, command)) return
        return yield* new StorageError({ operation: "sync", problem: "another coordinator has taken over" })
      }),
      deletesCells: true,
    }
  }

  #reach(slot: Slot): Effect.Effect<void> {
    return this.#applied.until(() => this.#next >= slot)
  }

  #apply({ commands, slot }: DecidedSlot<Schema.Json>): Effect.Effect<void, Schema.SchemaError> {
    return Effect.gen({ self: this }, function* () {
      // All are decoded first, so that no snapshot comes between two of them.
      for (const command of yield* Effect.forEach(commands, (json) => decode(json))) {
        if (command.version !== this.#version) continue
        for (const [cell, value] of command.cells) {
          if (value === null) this.#cells.delete(cell)
          else this.#cells.set(cell, value)
        }
        this.#version++
        this.#last = command
      }
      this.#next = advance(slot)
      this.#applied.notify()
    })
  }

  /** A snapshot waits while another node copies the last one, so this runs beside the slots. */
  get #compacting(): Effect.Effect<never, NodeFailed> {
    const isDue = () => this.#next - this.#snapshotEnd >= Math.max(knobs.coordinatorSlots, this.#cells.size)
    return Effect.forever(Effect.flatMap(this.#applied.until(isDue), () => this.#compact()))
  }

  #compact(): Effect.Effect<void, NodeFailed> {
    const text = JSON.stringify({ version: this.#version, cells: [...this.#cells] } satisfies Cells)
    const parts: Array<string> = []
    for (let at = 0; at < text.length; at += maxPartLength) parts.push(text.slice(at, at + maxPartLength))
    this.#snapshotEnd = this.#next
    return this.#log.compact({ end: this.#next, parts })
  }

  #restore(): Effect.Effect<void, Schema.SchemaError> {
    return Effect.gen({ self: this }, function* () {
      // A log drops slots only after it has a snapshot of them.
      const { end, parts } = Option.getOrThrow(yield* this.#log.snapshot)
      const { cells, version } = yield* decodeSnapshot(parts.join(""))
      this.#cells = new Map(cells)
      this.#version = version
      this.#last = undefined
      this.#next = this.#snapshotEnd = end
      this.#applied.notify()
    })
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The network of a node with a replicated coordinator. Participants see one coordinator, wherever it runs.

/** The node that participants take for their coordinator. No machine has this name. */
const coordinator: NodeId = NodeId.make("replicated-coordinator")

/** The users of a machine's network. Each runs as a node of its own. */
type User = "Participant" | "Coordinator" | "log"

/** Attaches a machine, and returns the network of each user. A message to the coordinator goes to all its replicas. */
const shareNetwork: (
  id: NodeId,
  replicas: ReadonlyArray<NodeId>,
) => Effect.Effect<(user: User) => NetworkService, NodeIdTaken, Network | Scope.Scope> = Effect.fnUntraced(
  function* (id, replicas) {
    const network = yield* Network
    const attached = new Map<User, (envelope: Envelope) => void>()
    const deliver = (envelope: Envelope) => {
      const { from, to } = envelope
      if (to.role === "Coordinator") attached.get(to.role)?.({ ...envelope, to: { ...to, node: coordinator } })
      else if (to.role === "Collector") attached.get("Participant")?.(envelope)
      else if (to.role !== "Participant") attached.get("log")?.(envelope)
      else if (replicas.includes(from.node)) {
        attached.get(to.role)?.({ ...envelope, from: { ...from, node: coordinator } })
      }
    }
    const send = ({ from, to, ...rest }: Envelope) => {
      for (const node of to.node === coordinator ? replicas : [to.node]) {
        const envelope = { ...rest, from: { ...from, node: id }, to: { ...to, node } }
        if (node === id) deliver(envelope)
        else network.send(envelope)
      }
    }
    yield* network.attach(id, deliver)
    return (user) => ({
      send,
      attach: (_, take) =>
        Effect.acquireRelease(
          Effect.sync(() => void attached.set(user, take)),
          () => Effect.sync(() => attached.delete(user)),
        ),
    })
  },
)

// ---------------------------------------------------------------------------------------------------------------------
// The node.

/** The options of a node of two-phase commit with a replicated coordinator. */
export interface ReplicatedOptions extends Commit.FaultTolerantOptions {
  /** The protocol of the log that the coordinators run, such as `raft`. */
  readonly log: LogProtocol
  /** The timeouts of that log. */
  readonly pace?: Tuning
}

const forms: Forms<ReplicatedOptions> = { ...commitForms, log: "object", pace: "object", faults: "number" }

/** Keeps this node's replica of the coordinator's disk, and runs the coordinator whenever this node leads the log. */
const coordinate = (
  options: Omit<Node.Options, "roles">,
  log: ReplicatedLogService,
  stepMs: number,
): Effect.Effect<never, Node.NodeFailed, Network> => {
  const disk = new ReplicatedDisk(log)
  const life = Node.make({ ...only(nodeForms, options), id: coordinator, roles: [makeCoordinator(stepMs)] }).pipe(
    Effect.flatMap(({ failure }) => failure),
    Effect.scoped,
    Effect.provideServiceEffect(Storage, Effect.sync(() => disk.open())),
    Effect.catchTag(
      "NodeFailed",
      ({ problem }) => Effect.logInfo(`the coordinator at ${options.id} stopped: ${problem}`),
    ),
    Effect.andThen(Effect.sleep(stepMs)),
  )
  return log.leaderChanges.pipe(
    Stream.map(Option.contains(options.id)),
    Stream.changes,
    Stream.switchMap((leads) => leads ? Stream.fromEffect(Effect.forever(life)) : Stream.empty),
    Stream.runDrain,
    Effect.andThen(Effect.never),
    Effect.raceFirst(disk.follow),
    Effect.mapError((error) =>
      error._tag === "NodeFailed" ? error : new Node.NodeFailed({ node: options.id, problem: error.message })
    ),
  )
}

/** Starts a node of two-phase commit. Transactions end as long as a majority of the coordinators is up and connected. */
export const layerReplicated = (
  given: ReplicatedOptions,
): Layer.Layer<AtomicCommit, Commit.Refused | Refused, Commit.Needs> => {
  checkOptions("TwoPhaseCommit.layerReplicated", given, forms)
  const { log: protocol, ...options } = given
  return Layer.effect(AtomicCommit)(Effect.gen(function* () {
    const { id, members } = options
    if (members.includes(coordinator)) {
      return yield* new Node.InvalidNode({
        node: id,
        problem: `the name "${coordinator}" is reserved; rename that member`,
      })
    }
    const replicas = yield* Commit.coordinatorsOf(options)
    const settings = yield* Commit.check(options, replicas)
    yield* Commit.claimDisk(id, `two-phase commit on ${protocol.name}`, replicas)
    const networkOf = yield* shareNetwork(id, replicas)
    const onDisk = Effect.provideService(Storage, yield* Commit.sharedDisk)

    const withCoordinator = { ...options, members: [...members, coordinator] }
    const roles = [makeParticipant(coordinator, settings.stepMs)]
    const { retirement, service: participant } = yield* Commit.startNode({ ...withCoordinator, roles }, settings)
      .pipe(onDisk, Effect.provideService(Network, networkOf("Participant")))
    if (!replicas.includes(id)) return participant

    const log = yield* protocol.make({ ...only(logForms, options), members: replicas, timeout: 5 * settings.stepMs })
      .pipe(onDisk, Effect.provideService(Network, networkOf("log")))
    const coordinating = yield* coordinate({ ...withCoordinator, retirement }, log, settings.stepMs)
      .pipe(Effect.provideService(Network, networkOf("Coordinator")), Effect.forkScoped)
    return { ...participant, failure: Effect.raceFirst(participant.failure, Fiber.join(coordinating)) }
  }))
}
