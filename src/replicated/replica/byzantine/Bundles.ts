/**
 * The signed bundles of clients at one node: whether one may enter the log (`Bundles`), where it waits for that
 * (`Pool`), and that it takes effect only once (`Signers`).
 *
 * Whether a bundle is valid depends only on the bundle and on the program. So a client cannot make a correct primary
 * propose what the backups refuse.
 *
 * @module
 */
import { Predicate } from "effect"
import { knobs } from "../../../internal/knobs.ts"
import { Recent } from "../../../internal/Recent.ts"
import type { Keys } from "../../../model/Keys.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import type { Key } from "../../machine/sessions/IdempotencyCache.ts"
import type { StateMachineImage } from "../../machine/snapshot/Image.ts"
import type { StateMachine } from "../../machine/StateMachine.ts"
import { isOfMembers, isOfTransactions } from "../../wire/envelopes.ts"
import { type Contents, decodeContents } from "../../wire/frames.ts"
import { maxBundleRequests } from "../../wire/limits.ts"
import type { Call, Request } from "../../wire/messages.ts"
import type { Signatories } from "../../wire/Signatories.ts"
import { type Bundle, fits, publicKeyIn, statements } from "../../wire/signed.ts"
import { maxPoolLength } from "../limits.ts"
import { keysOf } from "../admission/keys.ts"
import { checkPayload } from "../admission/payloads.ts"
import { type Owner, SharedRoom } from "../space/SharedRoom.ts"
import { Compactor, type CompactorParts } from "../space/Compactor.ts"

/** The keys with which a replica checks clients and other nodes, and signs its answers. */
export interface NodeKeys extends Keys {
  readonly signatories: Signatories
  /** The public keys of the only clients that may use the cluster. Default: any client may. */
  readonly allowed?: ReadonlySet<string> | undefined
  /** Whether the owner of a client's public key has signed this text. False for a malformed key. */
  readonly verifyClient: (publicKey: string, text: string, signature: string) => boolean
}

/** A bundle that has been read. */
export interface ParsedBundle extends Contents {
  readonly bundle: Bundle
  /** Stands for the client's key. The names of its sessions end with it. */
  readonly signer: string
}

/** A bundle that its client has signed. */
export interface Verified extends ParsedBundle {
  /** The keys of its calls, by the index of the request. */
  readonly keys: ReadonlyMap<number, ReadonlyArray<Key>>
  /** Why requests cannot be applied, by their index. One problem keeps the whole bundle out of the log. */
  readonly problems: ReadonlyMap<number, string>
}

const notAllowed =
  'the nodes serve only the clients in their setting "allowedClients", and no callers by HTTP: sign with ' +
  'the private key of one (option "signingKey"; synod: SYNOD_SIGNING_KEY or --signing-key)'

const problemWithForm = (request: Request, signer: string): string | undefined =>
  "session" in request && !request.session.endsWith(`-${signer}`)
    ? "the session belongs to another client's key"
    : refusalOf(request)

/** Whether two values of JSON are equal, in whatever order they have their keys. */
export const isSame = (one: unknown, other: unknown): boolean => {
  if (one === other) return true
  if (Array.isArray(one)) {
    return Array.isArray(other) && one.length === other.length && one.every((item, at) => isSame(item, other[at]))
  }
  if (!Predicate.isObject(one) || !Predicate.isObject(other)) return false
  const keys = Object.keys(one).filter((key) => one[key] !== undefined)
  return keys.length === Object.keys(other).length && keys.every((key) => isSame(one[key], other[key]))
}

/** What a cached value takes besides its text. */
export const lengthPerValue = 512

/** Reads and checks bundles. */
export class Bundles {
  private readonly recent = new Recent<Verified>(knobs.maxVerifiedLength, lengthPerValue)
  private readonly keys: NodeKeys
  private readonly machine: StateMachine

  constructor(keys: NodeKeys, machine: StateMachine) {
    this.keys = keys
    this.machine = machine
  }

  /** Reads a bundle without checking it. Returns an error message if it is malformed. */
  parse(bundle: Bundle): ParsedBundle | string {
    const known = this.find(bundle)
    if (known !== undefined) return known
    const contents = decodeContents(bundle.text)
    if (typeof contents === "string") return `a bundle is malformed: ${contents}`
    return { ...contents, bundle, signer: this.keys.digest(contents.key).slice(0, 22) }
  }

  /** Checks a bundle. Returns an error message if it is malformed, or if its client has not signed it. */
  verify(bundle: Bundle): Verified | string {
    const { signature, text } = bundle
    const known = this.find(bundle)
    if (known !== undefined) return known
    // A lone surrogate has the same digest as U+FFFD.
    if (!fits(text) || !text.isWellFormed()) return "a bundle is too long, or is not Unicode"
    const parsed = this.parse(bundle)
    if (typeof parsed === "string") return parsed
    const { length } = parsed.requests
    if (length === 0 || length > maxBundleRequests) {
      return `a bundle has ${length} requests, not 1 to ${maxBundleRequests}`
    }
    const publicKey = publicKeyIn(parsed.key)
    if (!this.keys.verifyClient(publicKey, statements.bundle(this.keys.digest(text)), signature)) {
      return "a bundle is not signed by its client"
    }
    const [keys, problems] = [new Map<number, ReadonlyArray<Key>>(), new Map<number, string>()]
    const ofClient = this.keys.allowed?.has(publicKey) === false ? notAllowed : undefined
    parsed.requests.forEach((request, index) => {
      const found = ofClient ?? problemWithForm(request, parsed.signer) ??
        (request._tag === "Call" ? this.keysOf(request) : undefined)
      if (typeof found === "string") problems.set(index, found)
      else if (found !== undefined) keys.set(index, found)
    })
    const verified = { ...parsed, keys, problems }
    this.recent.set(signature, verified, text.length)
    return verified
  }

  private find({ signature, text }: Bundle): Verified | undefined {
    const known = this.recent.get(signature)
    return known?.bundle.text === text ? known : undefined
  }

  /** The keys of a call, if it has any, or an error message. */
  private keysOf(call: Call): ReadonlyArray<Key> | string | undefined {
    const checked = checkPayload(this.machine, call)
    if (checked.problem !== undefined) return checked.problem
    // Decoding may fill in values that depend on time or chance, and nobody may add them to what the client has signed.
    if (!isSame(checked.json, call.payload)) {
      return "its Schema changes the payload, and each node might change it in another way. " +
        "Send it as the Schema encodes it, with all defaults, as a typed client does"
    }
    return keysOf(call, checked)
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The requests that a single node would carry out, and that a cluster whose nodes may lie therefore refuses.

/** Says that something would rest on the word of one node. */
export const trustsOneNode = (what: string): string =>
  `${what} would trust a single node, so a cluster whose nodes may lie refuses that (docs/byzantine.md)`

/** Refuses the control requests that other replicas answer outside their state machine. */
export const refusalOfControl = (request: { readonly service: string }): string | undefined => {
  if (isOfTransactions(request)) return trustsOneNode("a transaction")
  if (!isOfMembers(request)) return undefined
  return `${trustsOneNode("listing or changing the members or the protocol")}: synod status shows the nodes`
}

/** The requests that work here, and their fields. So one that is added later is refused until it is listed. */
const kinds: ReadonlySet<string> = new Set(["Open", "Call", "Query", "KeepAlive", "Close", "Watch"])
const fields: ReadonlySet<string> = new Set([
  ...["_tag", "id", "session", "request", "settled", "service", "procedure", "payload", "isFirst", "idempotencyKey"],
  ...["consistency", "isLive", "isPushed", "from", "epoch", "topics", "headers", "span"],
])

/** Why a request must not be in a bundle; `undefined` if it may. */
const refusalOf = (request: Request): string | undefined => {
  if (!kinds.has(request._tag)) return trustsOneNode(`the request ${request._tag}`)
  for (const name in request) if (!fields.has(name)) return trustsOneNode(`a request with "${name}"`)
  return "service" in request ? refusalOfControl(request) : undefined
}

// ---------------------------------------------------------------------------------------------------------------------
// The bundles that wait for the log at one node.

/** What a waiting bundle counts besides its text. */
const lengthPerBundle = 1024

const lengthOf = ({ bundle }: Verified): number => bundle.text.length + lengthPerBundle

interface Waiting {
  readonly verified: Verified
  /** Since when its client has had no bundle applied, and when this one came. */
  readonly sinceMs: number
  readonly cameMs: number
  readonly release: () => void
}

/** Holds the latest bundle of each client, and the latest relay of each node. */
export class Pool {
  /** By signer, the oldest first. */
  private readonly waiting = new Map<string, Waiting>()
  private readonly room = new SharedRoom(maxPoolLength)
  /** Each node has room of its own. Otherwise a client could fill the primary's pool, and have the backups suspect it. */
  private readonly relayed = new Map<NodeId, ReadonlyArray<Verified>>()
  private readonly signers: Signers

  constructor(signers: Signers) {
    this.signers = signers
  }

  get isEmpty(): boolean {
    return this.waiting.size === 0
  }

  /**
   * Adds a bundle from a connection, if it can still take effect. A client that tries again keeps its place.
   * Otherwise a primary could starve it by keeping the line long.
   */
  add(verified: Verified, from: Owner, nowMs: number): void {
    const { number, signer } = verified
    const earlier = this.waiting.get(signer)
    if (this.signers.isSpent(verified) || number <= (earlier?.verified.number ?? -1)) return
    earlier?.release()
    const release = this.room.take(from, lengthOf(verified), () => this.waiting.delete(signer))
    this.waiting.set(signer, { verified, sinceMs: earlier?.sinceMs ?? nowMs, cameMs: nowMs, release })
  }

  /** Takes the bundles that a node relays, in place of its earlier ones. */
  relay(from: NodeId, bundles: ReadonlyArray<Verified>, connection: Owner, nowMs: number): void {
    this.relayed.set(from, bundles)
    for (const verified of bundles) this.add(verified, connection, nowMs)
  }

  /** Call it after a bundle of this client has been applied. It has had its turn, so a later one goes to the back. */
  applied(signer: string, nowMs: number): void {
    const waiting = this.waiting.get(signer)
    if (waiting === undefined) return
    this.waiting.delete(signer)
    if (this.signers.isSpent(waiting.verified)) waiting.release()
    else this.waiting.set(signer, { ...waiting, sinceMs: nowMs })
  }

  /** Drops the bundles that are spent, and those that came before this time. A client that still waits has sent another. */
  sweep(beforeMs: number): void {
    for (const [signer, { cameMs, release, verified }] of this.waiting) {
      if (cameMs >= beforeMs && !this.signers.isSpent(verified)) continue
      this.waiting.delete(signer)
      release()
    }
  }

  /** The bundles of the clients that have waited since this time, the oldest first. */
  *since(untilMs: number): Generator<Verified> {
    for (const { sinceMs, verified } of this.waiting.values()) {
      if (sinceMs > untilMs) return
      yield verified
    }
  }

  /** The bundles in the order in which a primary proposes them. One relay comes first, and the nodes take turns. */
  *inOrder(): Generator<Verified> {
    for (const [node, bundles] of this.relayed) {
      this.relayed.delete(node)
      yield* bundles.filter((verified) => !this.signers.isSpent(verified))
      break
    }
    yield* this.since(Infinity)
  }

  /** Whether a relay waits for its turn. */
  get hasRelays(): boolean {
    return this.relayed.size > 0
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Makes each bundle take effect at most once. A session does that for a call that has run. But a call that was refused
// leaves no trace there, and a faulty primary could order it again after its client has heard that nothing was done.

type SignersImage = NonNullable<StateMachineImage["signers"]>

/** The number of each client's latest bundle. It is kept at least as long as the client's sessions. */
export class Signers {
  /** The least recently used first. */
  private latest = new Map<string, { readonly number: number; readonly usedMs: number }>()

  /** Whether a bundle can no longer take effect. */
  isSpent({ number, signer }: { readonly signer: string; readonly number: number }): boolean {
    return number <= (this.latest.get(signer)?.number ?? -1)
  }

  spend(signer: string, number: number, nowMs: number): void {
    this.latest.delete(signer)
    this.latest.set(signer, { number, usedMs: nowMs })
  }

  /** Forgets the clients that have been silent since this time. */
  expire(sinceMs: number): void {
    for (const [signer, { usedMs }] of this.latest) {
      if (usedMs > sinceMs) return
      this.latest.delete(signer)
    }
  }

  get image(): SignersImage {
    return Array.from(this.latest, ([signer, { number, usedMs }]) => [signer, number, usedMs])
  }

  restore(image: SignersImage = []): void {
    this.latest = new Map(image.map(([signer, number, usedMs]) => [signer, { number, usedMs }]))
  }
}

/** Its snapshots hold the signers too. */
export class CompactorWithSigners extends Compactor {
  private readonly signers: Signers

  constructor(parts: CompactorParts, signers: Signers) {
    super(parts)
    this.signers = signers
  }

  protected override get image(): StateMachineImage {
    return { ...super.image, signers: this.signers.image }
  }
}
