/**
 * Decides whether a client's bundle may enter the log. The verdict depends only on the bundle and on the program, so a
 * client cannot make a correct primary propose what the backups refuse.
 *
 * @module
 */
import { Predicate } from "effect"
import type { Key } from "../../machine/Remembered.ts"
import type { StateMachine } from "../../machine/StateMachine.ts"
import { type Contents, decodeContents } from "../../wire/frames.ts"
import type { Call, Request } from "../../wire/messages.ts"
import { type Bundle, fits, maxRequests, publicKeyIn, statements } from "../../wire/signed.ts"
import { keysOf } from "../gate/keys.ts"
import { checkPayload } from "../payloads.ts"
import type { NodeKeys } from "./NodeKeys.ts"
import { Recent } from "./Recent.ts"
import { refusalOf } from "./refused.ts"

/** A bundle that has been read. */
export interface Opened extends Contents {
  readonly bundle: Bundle
  /** Stands for the client's key. The names of its sessions end with it. */
  readonly signer: string
}

/** A bundle that its client has signed. */
export interface Verified extends Opened {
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

/** How much text of verified bundles to keep, so that each is checked once on its way through a node. */
const recentLength = 2 ** 22

/** Reads and checks bundles. */
export class Bundles {
  private readonly recent = new Recent<Verified>(recentLength)
  private readonly keys: NodeKeys
  private readonly machine: StateMachine

  constructor(keys: NodeKeys, machine: StateMachine) {
    this.keys = keys
    this.machine = machine
  }

  /** Reads a bundle without checking it. Returns an error message if it is malformed. */
  open(bundle: Bundle): Opened | string {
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
    const opened = this.open(bundle)
    if (typeof opened === "string") return opened
    const { length } = opened.requests
    if (length === 0 || length > maxRequests) return `a bundle has ${length} requests, not 1 to ${maxRequests}`
    const publicKey = publicKeyIn(opened.key)
    if (!this.keys.verifyClient(publicKey, statements.bundle(this.keys.digest(text)), signature)) {
      return "a bundle is not signed by its client"
    }
    const [keys, problems] = [new Map<number, ReadonlyArray<Key>>(), new Map<number, string>()]
    const ofClient = this.keys.allowed?.has(publicKey) === false ? notAllowed : undefined
    opened.requests.forEach((request, index) => {
      const found = ofClient ?? problemWithForm(request, opened.signer) ??
        (request._tag === "Call" ? this.keysOf(request) : undefined)
      if (typeof found === "string") problems.set(index, found)
      else if (found !== undefined) keys.set(index, found)
    })
    const verified = { ...opened, keys, problems }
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
    return keysOf(call, checked, undefined)
  }
}
