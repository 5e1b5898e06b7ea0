/**
 * The signed statements that a liar has seen, and the certificates that it can build from them. It knows no protocol.
 *
 * @module
 */
import { Predicate } from "effect"
import type { NonEmptyReadonlyArray } from "effect/Array"
import type { Keys } from "../../model/Keys.ts"
import type { NodeId } from "../../model/NodeId.ts"
import * as Signed from "../../model/Signed.ts"
import type { Dice } from "./Dice.ts"

/** How many statements of each kind to keep. */
const maxPerKind = 128

type Certificate<A extends Signed.Statement = Signed.Statement> = NonEmptyReadonlyArray<Signed.Signed<A>>

/** Whether a value is a list of signed statements. */
export const isCertificate = (value: unknown): value is Certificate =>
  Array.isArray(value) && value.length > 0 && value.every(Signed.is)

/** In how many fields two statements differ. */
const distance = (one: Signed.Statement, other: Signed.Statement): number =>
  Object.entries(one).filter(([field, own]) => {
    const theirs: unknown = Reflect.get(other, field)
    return own !== theirs && !(Predicate.isObjectKeyword(own) && JSON.stringify(own) === JSON.stringify(theirs))
  }).length

export class Signatures {
  readonly #keys: Keys
  readonly #peers: ReadonlyArray<NodeId>
  readonly #dice: Dice
  /** By kind and signature, the oldest first. */
  readonly #seen = new Map<string, Map<string, Signed.Signed>>()

  constructor(keys: Keys, nodes: ReadonlyArray<NodeId>, dice: Dice) {
    this.#keys = keys
    this.#peers = nodes.filter((node) => node !== keys.node)
    this.#dice = dice
  }

  get all(): ReadonlyArray<Signed.Signed> {
    return [...this.#seen.values()].flatMap((ofKind) => [...ofKind.values()])
  }

  /** Keeps the signed statements in a message, however deep. */
  note(value: unknown): void {
    if (Signed.is(value)) {
      const ofKind = this.#seen.get(value.statement._tag) ?? new Map<string, Signed.Signed>()
      if (ofKind.has(value.signature)) return
      this.#seen.set(value.statement._tag, ofKind.set(value.signature, value))
      const [oldest] = ofKind.keys()
      if (ofKind.size > maxPerKind && oldest !== undefined) ofKind.delete(oldest)
    }
    if (Predicate.isObjectKeyword(value)) { for (const part of Object.values(value)) this.note(part) }
  }

  /** The liar's own signature of a statement, and those of others that it has seen. */
  of<A extends Signed.Statement>(statement: A): Certificate<A> {
    const seen = this.all.filter((one) =>
      one.statement._tag === statement._tag && one.signer !== this.#keys.node &&
      distance(statement, one.statement) === 0
    )
    return [Signed.make(this.#keys, statement), ...seen.map((one) => ({ ...one, statement }))]
  }

  /**
   * A certificate of this size that begins with these votes. If they are too few, it has a single kind of flaw, so it
   * convinces a node that omits a single check.
   */
  padded<A extends Signed.Statement>(
    votes: Certificate<A>,
    size: number,
  ): Certificate<A> {
    const [first, ...others] = votes
    const { statement } = first
    const isOfKind = (one: Signed.Signed): one is Signed.Signed<A> => one.statement._tag === statement._tag
    const flaw = this.#dice.oneOf<(signer: NodeId) => ReadonlyArray<Signed.Signed<A>>>(
      // Too short.
      () => [],
      // One signer several times.
      () => [first],
      // The signature of another statement, or of another node.
      (signer) => [{ ...this.#nearest(this.all, signer, statement)[0] ?? first, signer, statement }],
      // A true vote, but for another view, slot or value.
      (signer) => this.#nearest(this.all.filter(isOfKind), signer, statement),
    )
    const absent = this.#dice.shuffled(this.#peers.filter((node) => votes.every(({ signer }) => signer !== node)))
    return [first, ...[...others, ...votes.length < size ? absent.flatMap(flaw) : []].slice(0, size - 1)]
  }

  /** A certificate of the same size for another statement, if that is one. */
  restated(certificate: Certificate, statement: unknown): Certificate {
    const changed = { ...certificate[0], statement }
    return Signed.is(changed) ? this.padded(this.of(changed.statement), certificate.length) : certificate
  }

  /** The certificate with a flaw in place of its last vote. */
  weakened([first, ...others]: Certificate): Certificate {
    return this.padded([first, ...others.slice(0, -1)], others.length + 1)
  }

  /** Forges a statement: in the name of another node, or with a wrong signature. */
  falsified(signed: Signed.Signed): Signed.Signed {
    const signer = this.#dice.isDrawn(1 / 2) ? signed.signer : this.#dice.oneOf(signed.signer, ...this.#peers)
    return { ...signed, signer, signature: signer === signed.signer ? this.#keys.sign("") : signed.signature }
  }

  /** The statement of a signer that differs least from this one, if there is any. */
  #nearest<S extends Signed.Signed>(among: ReadonlyArray<S>, signer: NodeId, to: Signed.Statement): ReadonlyArray<S> {
    return this.#dice.shuffled(among.filter((one) => one.signer === signer))
      .map((one) => ({ one, fields: distance(to, one.statement) }))
      .filter(({ fields }) => fields > 0)
      .sort((one, other) => one.fields - other.fields)
      .slice(0, 1).map(({ one }) => one)
  }
}
