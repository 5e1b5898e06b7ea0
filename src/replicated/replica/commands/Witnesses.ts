/**
 * Where all members propose, the log holds calls, and only the node that answered one is sure to have run it. Any other
 * may first run it under another program. So a replica asks its peers before it serves, and before it drops its log.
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
import { Compactor, type CompactorParts } from "../Compactor.ts"
import type { Core } from "../core.ts"
import { Checkpoints, sharedEnds } from "../divergence.ts"
import type { TextSize } from "../MemoryBudget.ts"
import type { Peer } from "../PeerMonitor.ts"

interface Dependencies extends Pick<Core, "log" | "machine" | "origin" | "results" | "nowMs" | "timers"> {
  readonly members: number
  readonly others: Effect.Effect<ReadonlyArray<Peer>>
}

/** A peer's digests, compared with those of this replica. `shared` is `undefined` if they differ. */
interface Testimony extends Pick<Digests, "replay"> {
  readonly node: NodeId
  /** Whether it has slots left to apply, and so may yet object. One that is cut off soon has none. */
  readonly isBusy: boolean
  readonly shared: ReadonlyArray<number> | undefined
}

/** Sleeps by the node's timers. */
export const sleep = ({ after }: Timers, ms: number): Effect.Effect<void> =>
  Effect.callback((resume) => Effect.sync(after(ms, () => resume(Effect.void))))

const askEveryMs = 200

/** How long a majority waits for the other members, if it has run calls for the first time and no node serves yet. */
const patienceMs = 10_000

/** What to do about nodes that run different handlers. */
export const seeManual = "(docs/many-leaders.md#changing-a-handler)"

/** Makes nodes compare their states even if their Schemas differ. */
const withoutSchemas = (checkpoint: Checkpoint): Checkpoint => ({
  ...checkpoint,
  services: checkpoint.services.map((service) => ({ ...service, stateSchema: 0 })),
})

/** The peers of a replica, as witnesses of its results. */
export class Witnesses {
  readonly checkpoints: Checkpoints
  /** Holds back tentative results. They would keep the right program from starting. */
  readonly results: ResultLog | undefined
  /** Opens when the replica may serve. */
  readonly confirmed: Latch.Latch = Latch.makeUnsafe()
  private replay: Digests["replay"] = "tentative"
  private refusal: string | undefined
  private readonly held: Array<BatchResult> = []
  /** An objection outlasts the run of its node, which has to be stopped for the cure. */
  private readonly objectors = new Set<NodeId>()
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

  /** After a refusal, the machine holds half of a batch. */
  get digests(): Digests {
    const { checkpoints, replay, with: { origin: run } } = this
    return {
      run,
      checkpoints: replay === "refused" ? [] : checkpoints.latest.map(withoutSchemas),
      ...replay && { replay },
    }
  }

  /** Why the replica may neither serve nor take a snapshot, if so. */
  get obstacle(): string | undefined {
    if (this.replay !== "tentative") return this.refusal
    if (this.objectors.size === 0) return "it waits for other nodes to confirm its replay, at their ports for clients"
    return `it gets other results than ${[...this.objectors].join(", ")} for calls that may have been acknowledged: ` +
      `start all nodes with the version of the services that answered them ${seeManual}`
  }

  /** Ends when the results of all calls from before the start are known to be right, or the replica has given up. */
  *confirm(): Effect.fn.Return<void> {
    const { log, nowMs, results, timers } = this.with
    const end = yield* Effect.eventually(Effect.tapError(log.readIndex, () => sleep(timers, askEveryMs)))
    while (this.checkpoints.end < end) yield* sleep(timers, 10)
    // Nodes that keep no results have nothing to object with.
    const untilMs = results === undefined ? 0 : nowMs() + patienceMs
    if (results === undefined ? end > 0 : this.held.length > 0) {
      yield* this.askUntil((heard) => this.isConfirmed(heard, end, nowMs() < untilMs))
    }
    if (this.refusal !== undefined) return
    for (const result of this.held.splice(0)) results?.add(result)
    this.replay = undefined
    yield* this.confirmed.open
  }

  /** Keeps a replica that refuses its replay in sight of its peers, for as long as they might serve theirs. */
  *object(why: string): Effect.fn.Return<void> {
    if (this.refusal !== undefined || this.replay === undefined) return
    this.replay = "refused"
    this.refusal = why
    yield* Effect.logError(`does not serve, and stays up only to warn the other nodes: ${why}`)
    const isSettled = (heard: ReadonlyArray<Testimony>) =>
      heard.some(serves) || this.isMajorityWith(heard.filter(({ replay }) => replay === "refused"))
    // The others that refuse need to see the same majority.
    if (!(yield* this.askUntil(isSettled)).some(serves)) yield* sleep(this.with.timers, 5 * askEveryMs)
  }

  /** Forgets the results of a replica that has been outvoted. Its next run then needs its peers' confirmation. */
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

  /** A peer that serves has passed this check. Otherwise any member may be the only one that knows a result. */
  private isConfirmed(heard: ReadonlyArray<Testimony>, end: number, awaitsAll: boolean): boolean {
    const agreeing = heard.filter(({ shared }) => shared?.some((at) => at >= end))
    for (const { node } of agreeing) this.objectors.delete(node)
    for (const { node, shared } of heard) if (shared === undefined) this.objectors.add(node)
    if (agreeing.some(serves) || agreeing.length + 1 === this.with.members) return true
    if (awaitsAll || this.objectors.size > 0 || heard.some(({ isBusy }) => isBusy)) return false
    return this.isMajorityWith(agreeing)
  }

  private isMajorityWith(peers: ReadonlyArray<Testimony>): boolean {
    return 2 * (peers.length + 1) > this.with.members
  }

  private askUntil(isEnough: (heard: ReadonlyArray<Testimony>) => boolean): Effect.Effect<ReadonlyArray<Testimony>> {
    return Effect.flatMap(this.with.others, (peers) => {
      const heard = peers.flatMap(({ applied = 0, decided = 0, digests, node }) =>
        digests === undefined
          ? []
          : [{ ...digests, node, isBusy: applied < decided, shared: sharedEnds(this.digests, digests) }]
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
