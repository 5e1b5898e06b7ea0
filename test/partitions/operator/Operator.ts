/** What an operator knows, and how a refusal is judged: it must have a cause, and name a cure that works. */
import { Effect, Schedule } from "effect"
import { violated } from "../../../src/internal/invariant.ts"
import { PartitionRefused } from "../../../src/partitions/contract.ts"
import { reportOf } from "../../../src/partitions/operator/splits.ts"
import type { Report } from "../../../src/replicated/wire/ownership.ts"
import type { File } from "./files.ts"
import type { Fates, Ledger } from "./Ledger.ts"
import { type Cluster, entranceOf, type Machines } from "./Machines.ts"
import type { Version } from "./program.ts"
import type { Story } from "./Story.ts"

export interface Backup {
  readonly files: ReadonlyArray<File>
  readonly fates: Fates
}

/** What to do about the words of a refusal. */
export interface Cure {
  readonly name: string
  readonly words: RegExp
  /** Whether the operator has given cause for that refusal. */
  readonly isDue: boolean
  /** Whether it only waits for the command of another operator. */
  readonly isWait?: boolean
  readonly follow: (match: RegExpExecArray) => Effect.Effect<void>
}

const timeoutMs = 10_000

/** How long a problem must last before the operator acts on it. */
export const patienceMs = 15_000

const maxCuresPerEpisode = 12

/** An operator who waits for another asks again about this often while that one follows a cure. */
const waitsPerCure = 5

/** Runs a command again if a node was down. */
export const insisting = <A, R>(command: Effect.Effect<A, Error, R>): Effect.Effect<A, Error, R> =>
  Effect.retry(command, {
    while: (error) => !(error instanceof PartitionRefused),
    schedule: Schedule.upTo(Schedule.spaced("1 second"), { duration: "2 minutes" }),
  })

export class Operator {
  /** The clusters that own buckets. */
  readonly partitions = new Set<Cluster>()
  /** The latest comes last. */
  backups: ReadonlyArray<Backup> = []
  /** The version that was last deployed everywhere. */
  version: Version = { roomKey: undefined, isRenamed: false, hasTrials: true }
  /** The partition key of the last version with rooms that any node has run. */
  lastRoomKey: Version["roomKey"]
  /** Whether some nodes have got new addresses, or another version, in this episode. */
  hasMoved = false
  hasDeployed = false
  readonly machines: Machines
  readonly ledger: Ledger
  readonly story: Story
  private numbers = 0
  private cures = 0

  constructor(machines: Machines, ledger: Ledger, story: Story) {
    this.machines = machines
    this.ledger = ledger
    this.story = story
  }

  get first(): Cluster {
    return this.partitions.values().find(({ number }) => number === 0) ?? violated("there is no partition 0")
  }

  newNumber(): number {
    return ++this.numbers
  }

  /** Starts a cluster on empty disks. */
  start(number: number): Effect.Effect<Cluster> {
    return this.machines.start({ number, version: this.version })
  }

  /** A cluster has become a partition. */
  adopt(cluster: Cluster): void {
    this.partitions.add(cluster)
    this.machines.entrances.set(entranceOf(cluster.number), cluster)
  }

  /** All partitions serve. */
  endEpisode(): void {
    this.hasMoved = false
    this.hasDeployed = false
    this.cures = 0
  }

  /** Each command has a new client. */
  connect({ at }: Cluster) {
    return Effect.suspend(() => this.machines.connect(at.place, timeoutMs))
  }

  reportAt(cluster: Cluster): Effect.Effect<Report> {
    const report = Effect.scoped(Effect.flatMap(this.connect(cluster), reportOf))
    return this.orViolated(`the report of ${cluster.name}`, insisting(report))
  }

  orViolated<A, R>(what: string, command: Effect.Effect<A, Error, R>): Effect.Effect<A, never, R> {
    return Effect.catch(command, ({ message }) => this.story.violated(`${what} fails: ${message}`))
  }

  /** Follows the first of these cures that a refusal names. */
  readonly cure = Effect.fnUntraced({ self: this }, function* (refusal: string, cures: ReadonlyArray<Cure>) {
    const { story } = this
    story.tell(`reads: ${refusal}`)
    for (const { follow, isDue, isWait, name, words } of cures) {
      const match = words.exec(refusal)
      if (match === null) continue
      if (!isDue) return yield* story.violated(`a refusal has no cause: ${refusal}`)
      this.cures += isWait === true ? 1 / waitsPerCure : 1
      if (this.cures > maxCuresPerEpisode) return yield* story.violated(`the cures lead in a circle: ${refusal}`)
      story.reached(`a cure by ${name}`)
      return yield* follow(match)
    }
    return yield* story.violated(`the operator is told of no cure: ${refusal}`)
  })
}
