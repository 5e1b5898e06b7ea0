/**
 * Routes a node's messages. A message to a local role or endpoint goes there directly. A message between nodes goes
 * through its Schema and the network.
 *
 * @module
 */
import { Cause, type Context, Effect, Exit, Formatter, type Metric, type Schema, type Scope } from "effect"
import { bindMetric } from "../internal/bindMetric.ts"
import { memoize } from "../internal/memoize.ts"
import * as ThrottledLog from "../internal/time/ThrottledLog.ts"
import * as Address from "../model/Address.ts"
import type { NodeId } from "../model/NodeId.ts"
import { Recorder } from "../model/Trace.ts"
import type { Envelope, NetworkService } from "../network/Network.ts"
import * as Message from "../role/Message.ts"
import type { Role } from "../role/Role.ts"
import type { Output } from "../role/Step.ts"
import type { Mailbox } from "./Mailbox.ts"
import * as metrics from "./metrics.ts"
import type { Host } from "./RoleFiber.ts"
import * as SchemaCodec from "./SchemaCodec.ts"

/** The options of an endpoint. */
export interface EndpointOptions<Kinds extends ReadonlyArray<Message.Kind>> {
  /** Stands for the role in the endpoint's address. Unique on the node. */
  readonly name: string
  readonly receives: Kinds
  /** Called at once with each message. It must not block. */
  readonly onMessage: (message: Message.Of<Kinds>, from: Address.Address) => void
}

/** An address on a node that is not a role. */
export interface Endpoint {
  readonly address: Address.Address
  /**
   * Sends a message to a role on this node. Returns false if the role does not exist, does not accept this message, or
   * has a full mailbox.
   */
  readonly send: (role: string, instance: string, message: Message.Any) => boolean
}

/** A role or endpoint that receives messages on this node. */
interface Recipient {
  readonly codec: SchemaCodec.SchemaCodec<Message.Any>
  /** Returns false if there was no room. */
  readonly accept: (message: Message.Any, from: Address.Address, instance: string) => boolean
}

/** Called at once with each event that a role emits. It must not block. */
export type Listener = (event: Message.Any, instance: string) => void

const unchecked: SchemaCodec.SchemaCodec<Message.Any> = {
  admits: () => true,
  encode: (message) => message,
  // Unchecked messages are passed by reference, so the input is the sender's message itself.
  decode: (input) => Exit.succeed(input as Message.Any),
}

/** The node that a router serves. */
export interface Options {
  readonly node: NodeId
  readonly members: ReadonlyArray<NodeId>
  readonly admitsAll: boolean
  readonly network: NetworkService
  readonly edge: "checked" | "unchecked"
}

/** The addresses on a node, and the listeners to its roles. */
export class Router {
  private readonly options: Options
  private readonly context: Context.Context<never>
  private readonly recorder: Recorder
  private readonly log: ThrottledLog.ThrottledLog
  private readonly dropped: Metric.Counter<number>
  private readonly members: ReadonlySet<string>
  private readonly recipients = new Map<string, Recipient>()
  private readonly listeners = new Map<string, Set<Listener>>()
  private isOpen = true

  constructor(options: Options, context: Context.Context<never>, recorder: Recorder, log: ThrottledLog.ThrottledLog) {
    this.options = options
    this.context = context
    this.recorder = recorder
    this.log = log
    this.dropped = metrics.undeliverable(options.node)
    this.dropped.updateUnsafe(0, context)
    this.members = new Set(options.members)
  }

  /** Handles a message that arrives from the network. */
  readonly deliver = ({ from, message, to }: Envelope): void => {
    const { drop, members, options: { admitsAll } } = this
    // A quorum counts every node that answers, so only members may.
    if (!admitsAll && !members.has(from.node)) return drop(from, to, message, `"${from.node}" is not a member`)
    const recipient = this.recipients.get(to.role)
    if (recipient === undefined) return drop(from, to, message, `no role or endpoint here is named "${to.role}"`)
    const decoded = recipient.codec.decode(message)
    if (Exit.isSuccess(decoded)) recipient.accept(decoded.value, from, to.instance)
    else drop(from, to, message, `it does not match its Schema: ${Cause.prettyErrors(decoded.cause)[0]?.message}`)
  }

  /** Registers a role's address. Returns the functions with which the role sends and counts messages. */
  open(role: Role, mailbox: Mailbox): Pick<Host, "release" | "count"> {
    const { context, listeners, options: { node }, recorder } = this
    const send = this.senderOf(role)
    const overflowed = metrics.overflowed(role.name)
    overflowed.updateUnsafe(0, context)
    this.recipients.set(role.name, {
      codec: this.codecOf(role.receives),
      accept: (message, from, instance) => {
        if (mailbox.offer(message, from, instance)) return true
        overflowed.updateUnsafe(1, context)
        const to = Address.make(node, role.name, instance)
        recorder?.({ _tag: "Lost", from, to, message, why: "its mailbox is full" })
        return false
      },
    })
    const received = memoize((tag: string) => bindMetric(metrics.received(role.name, tag), context))
    return {
      count: (message) => received(message._tag)(1),
      release: (self, output) => {
        switch (output._tag) {
          case "Send":
            return send(self, [output.to], output)
          case "Broadcast":
            return send(self, this.addressesOf(output, self.instance), output, output.unhurried)
          case "Emit": {
            recorder?.({ _tag: "Emitted", self, event: output.event })
            for (const listener of listeners.get(role.name) ?? []) {
              this.notify(`a listener to ${role.name}`, () => listener(output.event, self.instance))
            }
          }
        }
      },
    }
  }

  /** Registers a client's address until the scope closes. Returns `undefined` if the name is taken. */
  endpoint<const Kinds extends ReadonlyArray<Message.Kind>>(
    { name, onMessage, receives }: EndpointOptions<Kinds>,
  ): Effect.Effect<Endpoint | undefined, never, Scope.Scope> {
    const { options: { node }, recipients, recorder } = this
    return Effect.acquireRelease(
      Effect.sync(() => {
        if (recipients.has(name)) return undefined
        const address = Address.make(node, name)
        recipients.set(name, {
          codec: this.codecOf(Message.union(receives)),
          // The compiler checks messages from local roles, and the codec those from other nodes.
          accept: (message, from) => {
            recorder?.({ _tag: "Received", from, to: address, message })
            this.notify(`the client "${name}"`, () => onMessage(message as Message.Of<typeof receives>, from))
            return true
          },
        })
        return {
          address,
          send: (role: string, instance: string, message: Message.Any) => {
            const to = Address.make(node, role, instance)
            if (recipients.get(role)?.codec.admits(message) === false) {
              this.drop(address, to, message, `it does not match its Schema: ${Formatter.format(message)}`)
              return false
            }
            recorder?.({ _tag: "Sent", from: address, to, message })
            return this.deliverLocal(message, address, to)
          },
        }
      }),
      (endpoint) => Effect.sync(() => endpoint !== undefined && recipients.delete(name)),
    )
  }

  readonly onEvent = (role: string, listener: Listener): Effect.Effect<void, never, Scope.Scope> =>
    Effect.asVoid(Effect.acquireRelease(
      Effect.sync(() => {
        // The same function may listen twice, so each call adds a new listener.
        const own: Listener = (event, instance) => listener(event, instance)
        const all = this.listeners.get(role) ?? new Set()
        this.listeners.set(role, all.add(own))
        return own
      }),
      (own) => Effect.sync(() => this.listeners.get(role)?.delete(own)),
    ))

  /** Removes all addresses. */
  close(): void {
    this.isOpen = false
    this.recipients.clear()
  }

  /** Drops a message: records it, counts it, and logs the first one in each second. */
  private readonly drop = (from: Address.Address, to: Address.Address, message: unknown, why: string): void => {
    this.recorder?.({ _tag: "Lost", from, to, message, why: this.isOpen ? why : "the node is stopping" })
    // A stopping node stops its roles one by one, so messages to those already gone are no fault.
    if (!this.isOpen) return
    this.dropped.updateUnsafe(1, this.context)
    this.log("", Effect.logWarning(`dropped a message from ${Address.format(from)} to ${Address.format(to)}: ${why}`))
  }

  /** Sends one message of a role to several addresses. Encodes it once, and only if it leaves the node. */
  private senderOf(role: Role) {
    const { context, options: { network, node }, recorder } = this
    const codec = this.codecOf(role.sends)
    const sent = memoize((tag: string) => bindMetric(metrics.sent(role.name, tag), context))
    const encode = (from: Address.Address, message: Message.Any): unknown => {
      try {
        return codec.encode(message)
      } catch (cause) {
        const what = Formatter.format(message)
        throw new Error(`${Address.format(from)} sent ${what}, which does not match its Schema: ${cause}`, { cause })
      }
    }
    return (
      from: Address.Address,
      to: ReadonlyArray<Address.Address>,
      { message, whenQuiet }: Extract<Output, { readonly _tag: "Send" | "Broadcast" }>,
      unhurried: ReadonlyArray<NodeId> = [],
    ): void => {
      sent(message._tag)(1)
      let encoded: unknown
      for (const address of to) {
        recorder?.({ _tag: "Sent", from, to: address, message })
        if (address.node === node) {
          this.deliverLocal(message, from, address)
        } else {
          encoded ??= encode(from, message)
          network.send({
            from,
            to: address,
            message: encoded,
            whenQuiet,
            unhurried: unhurried.includes(address.node),
          })
        }
      }
    }
  }

  private addressesOf(
    { among = this.options.members, includeSelf, role }: Extract<Output, { readonly _tag: "Broadcast" }>,
    instance: string,
  ): ReadonlyArray<Address.Address> {
    const { node } = this.options
    const all: Array<Address.Address> = []
    for (const member of among) if (includeSelf || member !== node) all.push(Address.make(member, role, instance))
    return all
  }

  private deliverLocal(message: Message.Any, from: Address.Address, to: Address.Address): boolean {
    const recipient = this.recipients.get(to.role)
    if (recipient !== undefined) return recipient.accept(message, from, to.instance)
    this.drop(from, to, message, `no role or endpoint here is named "${to.role}"`)
    return false
  }

  /** Calls a client's callback. If that throws, the client has a bug: the error is logged, and the role goes on. */
  private notify(whom: string, callback: () => void): void {
    try {
      callback()
    } catch (defect) {
      Effect.runForkWith(this.context)(Effect.logError(`${whom} threw`, Cause.die(defect)))
    }
  }

  private codecOf(schema: Schema.Codec<Message.Any, unknown>): SchemaCodec.SchemaCodec<Message.Any> {
    return this.options.edge === "checked" ? SchemaCodec.make(schema) : unchecked
  }
}

/** Makes the router of a node. */
export const make: (options: Options) => Effect.Effect<Router> = Effect.fnUntraced(function* (options) {
  const recorder = yield* Recorder
  const context = yield* Effect.context<never>()
  return new Router(options, context, recorder, yield* ThrottledLog.make)
})
