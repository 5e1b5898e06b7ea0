/**
 * Where all members propose, a replica compares its state with its peers', at their ports for clients. It does so before it
 * drops its log, and for results that get too few votes (`Agreement.ts`).
 *
 * No fingerprint of the program could replace that: the text of a handler shows neither its helpers nor its closure.
 *
 * @module
 */
import { Effect, Latch } from "effect"
import type { Timers } from "../../../internal/time/Timers.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import type { Slot } from "../../../model/Slot.ts"
import type { Snapshot } from "../../../protocols/ReplicatedLog.ts"
import type { BatchResult, ResultLog } from "../../machine/commands/results.ts"
import type { Checkpoint, Digests } from "../../wire/Status.ts"
import { Compactor, type CompactorParts } from "../space/Compactor.ts"
import type { Core } from "../core.ts"
import { Checkpoints, sharedEnds } from "../peers/divergence.ts"
import type { TextSize } from "../space/MemoryBudget.ts"
import type { Peer } from "../peers/PeerMonitor.ts"

interface Dependencies extends Pick<Core, "log" | "machine" | "origin" | "results" | "timers"> {
  readonly members: number
  readonly others: Effect.Effect<ReadonlyArray<Peer>>
}

/** A peer's digests, compared with those of this replica. `shared` is `undefined` if they differ. */
interface Testimony extends Pick<Digests, "replay"> {
  readonly node: NodeId
  readonly shared: ReadonlyArray<number> | undefined
}

/** Sleeps by the node's timers. */
export const sleep = ({ after }: Timers, ms: number): Effect.Effect<void> =>
  Effect.callback((resume) => Effect.sync(after(ms, () => resume(Effect.void))))

/** The pause between two questions to the peers. */
export const askEveryMs = 200

/** What to do about nodes that run different handlers. */
export const seeManual = "(docs/many-leaders.md#changing-a-handler)"

/** What to do about a node that differs from a majority. */
export const cureOfMinority = (node: NodeId): string =>
  `Keep its directory, and start ${node} with the version of the services that the majority runs ${seeManual}`

/** Makes nodes compare their states even if their Schemas differ. */
const withoutSchemas = (checkpoint: Checkpoint): Checkpoint => ({
  ...checkpoint,
  services: checkpoint.services.map((service) => ({ ...service, stateSchema: 0 })),
})

/** The peers of a replica, as witnesses of its results. */
export class Witnesses {
  readonly checkpoints: Checkpoints
  /** Holds back the results of the replay. Wrong ones would keep the right program from starting. */
  readonly results: ResultLog | undefined
  /** Opens when the replica may serve. */
  readonly confirmed: Latch.Latch = Latch.makeUnsafe()
  private replay: Digests["replay"] = "tentative"
  private refusal: string | undefined
  private readonly held: Array<BatchResult> = []
  private readonly with: Dependencies

  constructor(dependencies: Dependencies) {
    const { machine, results } = this.with = dependencies
    this.checkpoints = new Checkpoints(machine)
    this.results = results && {
      path: results.path,
      find: (slot, seed) => results.find(slot, seed),
      add: (result) => this.replay === undefined ? results.add(result) : this.held.push(result),
      dropBefore: (end) => results.dropBefore(end),
    }
  }

  /** Peers count on these digests, so their results are synced first. */
  get digests(): Digests {
    const { checkpoints, replay, with: { origin: run, results } } = this
    results?.sync?.()
    return { run, checkpoints: checkpoints.latest.map(withoutSchemas), ...replay && { replay } }
  }

  /** Why the replica may neither serve nor take a snapshot, if so. */
  get obstacle(): string | undefined {
    return this.refusal ?? (this.replay && "it has not yet checked all earlier calls against the votes in the log")
  }

  /** Ends when the replica has run all calls from before its start, and no majority has contradicted it. */
  *confirm(): Effect.fn.Return<void> {
    const { log, results, timers } = this.with
    const end = yield* Effect.eventually(Effect.tapError(log.readIndex, () => sleep(timers, askEveryMs)))
    while (this.checkpoints.end < end) yield* sleep(timers, 10)
    if (this.refusal !== undefined) return
    for (const result of this.held.splice(0)) results?.add(result)
    this.replay = undefined
    yield* this.confirmed.open
  }

  /** Forgets the results of a replica that has been outvoted, so that the majority's version can start. */
  recant(why: string): void {
    if (this.replay === undefined) this.with.results?.dropBefore(Infinity)
    this.replay = "tentative"
    this.refusal = why
  }

  /** Whether a majority has the same digests after the slots below `end`. It asks for as long as this replica has them. */
  vouchFor(end: number): Effect.Effect<boolean> {
    const isShared = (heard: ReadonlyArray<Testimony>) =>
      this.isMajorityWith(heard.filter((peer) => serves(peer) && peer.shared?.includes(end)))
    const isGone = () => this.checkpoints.latest.every((checkpoint) => checkpoint.end !== end)
    return Effect.map(this.askUntil((heard) => isShared(heard) || isGone()), isShared)
  }

  /** Asks once. Returns the highest slot up to which a majority has the same digests, counting only these peers; or 0. */
  commonEnd(counts: (node: NodeId) => boolean): Effect.Effect<number> {
    return Effect.map(this.askUntil(() => true), (heard) => {
      const peers = this.replay === undefined ? heard.filter((peer) => serves(peer) && counts(peer.node)) : []
      const isCommon = (end: number) => this.isMajorityWith(peers.filter(({ shared }) => shared?.includes(end)))
      return Math.max(0, ...peers.flatMap(({ shared = [] }) => shared).filter(isCommon))
    })
  }

  /** Whether so many nodes are a majority of the members. */
  isMajority(count: number): boolean {
    return 2 * count > this.with.members
  }

  private isMajorityWith(peers: ReadonlyArray<Testimony>): boolean {
    return this.isMajority(peers.length + 1)
  }

  private askUntil(isEnough: (heard: ReadonlyArray<Testimony>) => boolean): Effect.Effect<ReadonlyArray<Testimony>> {
    return Effect.flatMap(this.with.others, (peers) => {
      const heard = peers.flatMap(({ digests, node }) =>
        digests === undefined ? [] : [{ ...digests, node, shared: sharedEnds(this.digests, digests) }]
      )
      if (isEnough(heard)) return Effect.succeed(heard)
      return Effect.andThen(sleep(this.with.timers, askEveryMs), this.askUntil(isEnough))
    })
  }
}

const serves = ({ replay }: Testimony): boolean => replay === undefined

const unshared = "no majority has confirmed this node's state: see synod status, and try again"

/** No node can get another disk where all propose. So a snapshot replaces the log only if the witnesses vouch for it. */
export class VouchedCompactor extends Compactor {
  private readonly witnesses: Witnesses

  constructor(parts: CompactorParts, witnesses: Witnesses) {
    super(parts)
    this.witnesses = witnesses
  }

  override request(end: Slot): Effect.Effect<number, string> {
    const why = this.stopped ?? this.witnesses.obstacle
    return why === undefined ? super.request(end) : Effect.fail(why)
  }

  /** Peers can vouch only for a checkpoint, or for a state at rest. */
  protected override mayBegin(log: "busy" | undefined): boolean {
    return this.witnesses.obstacle === undefined && (log !== "busy" || this.witnesses.checkpoints.isAtOne)
  }

  /** Operators do not wait long for the witnesses. */
  protected override write(end: Slot, size: TextSize): Effect.Effect<Snapshot, unknown> {
    const work = super.write(end, size)
    const dismiss = Effect.delay(Effect.sync(() => this.answer(Infinity, Effect.fail(unshared))), "5 seconds")
    const verdict = Effect.filterOrFail(this.witnesses.vouchFor(end), (isShared) => isShared, () => unshared)
    return Effect.zipWith(work, Effect.raceFirst(verdict, Effect.forever(dismiss)), (done) => done, {
      concurrent: true,
    })
  }

  protected override failed(defect: unknown): void {
    return defect === unshared ? this.makeDue() : super.failed(defect)
  }
}
