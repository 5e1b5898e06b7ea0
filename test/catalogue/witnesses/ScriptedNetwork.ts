/** A network whose messages a script loses, delays, changes and forges. It acts where they reach a correct node. */
import { Deferred, Effect, Predicate } from "effect"
import type { NodeId } from "../../../src/model/mod.ts"
import type { Envelope } from "../../../src/network/Network.ts"
import type { Message } from "../../../src/role/mod.ts"
import type { Tampering } from "../../../src/testing/campaign/mod.ts"

/** Selects messages between two nodes. A field that is left out selects all. */
export interface Pattern {
  readonly kind?: string
  readonly from?: ReadonlyArray<NodeId.NodeId>
  readonly to?: ReadonlyArray<NodeId.NodeId>
}

const fits = ({ from, message, to }: Envelope, pattern: Pattern): boolean =>
  from.node !== to.node && (pattern.kind === undefined || Predicate.isTagged(message, pattern.kind)) &&
  pattern.from?.includes(from.node) !== false && pattern.to?.includes(to.node) !== false

/** Returns the message that arrives in place of this one, if any does. */
type Rule = (envelope: Envelope) => Envelope | undefined

export class ScriptedNetwork {
  readonly #rules = new Set<Rule>()
  readonly #receivers = new Map<NodeId.NodeId, (envelope: Envelope) => void>()

  /** Puts this network between the nodes' own and a planted bug. */
  under({ network: planted = (same) => same, ...others }: Tampering = {}): Tampering {
    return {
      ...others,
      network: ({ attach, send }) =>
        planted({
          send,
          attach: (node, deliver) => {
            this.#receivers.set(node, deliver)
            return attach(node, (envelope) => this.#arrive(envelope))
          },
        }),
    }
  }

  /** Loses the messages that fit any of the patterns. Returns a function that ends this. */
  lose(...patterns: ReadonlyArray<Pattern>): () => void {
    return this.#add((envelope) => patterns.some((pattern) => fits(envelope, pattern)) ? undefined : envelope)
  }

  /** Changes some fields of these messages. Returns a function that ends this. */
  change(pattern: Pattern, fields: object): () => void {
    return this.#add((envelope) =>
      fits(envelope, pattern) ? { ...envelope, message: { ...Object(envelope.message), ...fields } } : envelope
    )
  }

  /** Lets these messages arrive twice. Returns a function that ends this. */
  repeat(pattern: Pattern): () => void {
    return this.#add((envelope) => {
      if (fits(envelope, pattern)) this.deliver(envelope)
      return envelope
    })
  }

  /** Begins to listen. The result waits for the first message of this kind that arrives from now on. */
  expect<A extends Message.Any>({ tag }: Message.Kind<A>, pattern: Pattern = {}): Effect.Effect<A> {
    const first = Deferred.makeUnsafe<A>()
    this.#add((envelope) => {
      if (fits(envelope, { ...pattern, kind: tag })) Deferred.doneUnsafe(first, Effect.succeed(envelope.message as A))
      return envelope
    })
    return Deferred.await(first)
  }

  /** Hands a message to its receiver at once, past all rules. */
  deliver(envelope: Envelope): void {
    const deliver = this.#receivers.get(envelope.to.node)
    if (deliver === undefined) throw new Error(`${envelope.to.node} is no correct node`)
    deliver(envelope)
  }

  /** Ends all rules. */
  heal(): void {
    this.#rules.clear()
  }

  #add(rule: Rule): () => void {
    this.#rules.add(rule)
    return () => this.#rules.delete(rule)
  }

  #arrive(sent: Envelope): void {
    // A script that waits for this message may add rules at once. They are for later ones.
    const envelope = [...this.#rules].reduce((one: Envelope | undefined, rule) => one && rule(one), sent)
    if (envelope !== undefined) this.deliver(envelope)
  }
}
