/**
 * A node: supervised roles with mailboxes, timers and a shared disk.
 *
 * @module
 */
import { Deferred, Effect, Exit, Schema, Scope, Stream } from "effect"
import { checkOptions } from "../internal/options.ts"
import { Keyring, type Keys } from "../model/Keys.ts"
import { NodeId } from "../model/NodeId.ts"
import { Recorder } from "../model/Trace.ts"
import { Network, type NetworkService, type NodeIdTaken } from "../network/Network.ts"
import type * as Message from "../role/Message.ts"
import { unknownFields } from "../role/mistakes.ts"
import type { Role } from "../role/Role.ts"
import { Storage, type StorageService } from "../storage/Storage.ts"
import { inFlatMemory } from "./AsyncContext.ts"
import * as Durable from "./Durable.ts"
import * as GroupCommit from "./GroupCommit.ts"
import { defaultMailboxCapacity } from "./limits.ts"
import { Mailbox } from "./Mailbox.ts"
import { nodeForms } from "./options.ts"
import * as RestartPolicy from "./RestartPolicy.ts"
import * as Router from "./Router.ts"
import { NodeFailed, supervise } from "./Supervisor.ts"

export { NodeFailed }

/**
 * Says which instances are over. The node drops their messages, and deletes their state: in memory, and on a disk that has
 * `deletesCells`. Their roles must not keep logs.
 */
export interface Retirement {
  /** Once this is true of an instance, it must stay true, even after a crash. */
  readonly isRetired: (instance: string) => boolean
  /** Emits whenever more instances have retired. */
  readonly changes: Stream.Stream<unknown>
}

/** The options of a node are invalid. */
export class InvalidNode extends Schema.TaggedError<InvalidNode>()("InvalidNode", {
  node: NodeId,
  problem: Schema.String,
}) {
  override get message(): string {
    return `node "${this.node}": ${this.problem}`
  }
}

/** The options of a node. */
export interface Options {
  readonly id: NodeId
  /** Every node of the configuration, including this one. */
  readonly members: ReadonlyArray<NodeId>
  /**
   * Whether messages of all nodes reach the roles. Set it if the members change, so that the roles have to check senders
   * themselves. Default: false, and the node drops messages that do not come from `members`.
   */
  readonly admitsAll?: boolean
  readonly roles: ReadonlyArray<Role>
  /** How many messages may wait for each role. Further messages are dropped. Default: 65,536. */
  readonly mailboxCapacity?: number
  /** How often a role may restart after a crash. Default: three times in five seconds. */
  readonly restarts?: RestartPolicy.RestartPolicy
  /**
   * With `"checked"` (the default), every message between nodes passes through its Schema. With `"unchecked"`, messages
   * are passed by reference. Only an in-memory network supports that; use it for benchmarks that leave out the cost of
   * encoding.
   */
  readonly edge?: "checked" | "unchecked"
  /**
   * Whether to trace each batch of messages that a role handles. The span has the role's name and the attributes `node`
   * and `batchSize`. It lasts from the first message to the end of the sync. Default: false, which costs nothing.
   */
  readonly spans?: boolean
  /**
   * Event listeners by role, like `Node.onEvent`. They are added before the roles start, so they also hear the first
   * events.
   */
  readonly onEvent?: { readonly [role: string]: Router.Listener }
  /** Which instances of the roles the node may forget. Default: none. */
  readonly retirement?: Retirement
}

/** A running node. */
export interface Node {
  readonly id: NodeId
  readonly members: ReadonlyArray<NodeId>
  /** Opens an address on this node for a client that is not a role. It closes with the scope. */
  readonly endpoint: <const Kinds extends ReadonlyArray<Message.Kind>>(
    options: Router.EndpointOptions<Kinds>,
  ) => Effect.Effect<Router.Endpoint, InvalidNode, Scope.Scope>
  /** Calls the listener with each event that the role emits, once the state behind the event is synced. */
  readonly onEvent: (role: string, listener: Router.Listener) => Effect.Effect<void, never, Scope.Scope>
  /** Fails once the node has failed and stopped. */
  readonly failure: Effect.Effect<never, NodeFailed>
}

const firstDuplicate = (names: ReadonlyArray<string>): string | undefined =>
  names.find((name, index) => names.indexOf(name) !== index)

/** Characters that separate names in an address (`Acceptor/lunch@a`) or on the disk. */
const separators = /[\s./@]/

const problemWith = (
  { id, mailboxCapacity = defaultMailboxCapacity, members, onEvent, roles }: Options,
): string | undefined => {
  const names = roles.map(({ name }) => name)
  const role = firstDuplicate(names)
  if (role !== undefined) return `two roles are named "${role}"; give each role its own name`
  const member = firstDuplicate(members)
  if (member !== undefined) return `member "${member}" is listed twice; list each member once`
  if (!members.includes(id)) return `it is not among the members [${members.join(", ")}]; add it`
  if (!Number.isSafeInteger(mailboxCapacity) || mailboxCapacity < 1) {
    return `mailboxCapacity is ${mailboxCapacity}; set it to a whole number of at least 1`
  }
  const missing = Object.keys(onEvent ?? {}).find((name) => !names.includes(name))
  if (missing !== undefined) {
    return `onEvent names "${missing}", which is not one of the node's roles (${names.join(", ")})`
  }
  for (const { durable, fields, lazy, name } of roles) {
    if (name === "" || separators.test(name)) {
      return `a role is named "${name}"; choose a name without ".", "/", "@" or spaces`
    }
    const part = [...durable, ...lazy].find((field) => field.includes("/"))
    if (part !== undefined) return `role "${name}" has a durable field "${part}"; choose a name without "/"`
    const [unknown] = unknownFields(`role "${name}"`, [...durable, ...lazy], fields)
    if (unknown !== undefined) return unknown
  }
}

/** What the roles of a node share. */
interface Shared {
  readonly network: NetworkService
  readonly storage: StorageService
  readonly commit: GroupCommit.Commit
  readonly keys: Keys | undefined
}

/** Gives each role its mailbox and its address at once. Returns the effects that run the roles. */
const supervised = (
  options: Options,
  router: Router.Router,
  { commit, keys, network, storage }: Shared,
): ReadonlyArray<Effect.Effect<never, NodeFailed>> => {
  const { id, members, retirement } = options
  const { texts, write } = storage
  const load = texts?.load((log) => options.roles.some((role) => Durable.holdsTexts(role, log))) ?? storage.load
  return options.roles.map((role) => {
    const mailbox = new Mailbox(options.mailboxCapacity ?? defaultMailboxCapacity)
    const host = {
      node: id,
      members,
      keys: role.signs ? keys : undefined,
      commit,
      write,
      texts,
      flush: () => network.flush?.(),
      spans: options.spans ?? false,
      isRetired: retirement?.isRetired,
      deletesCells: storage.deletesCells === true,
      ...router.open(role, mailbox),
    }
    const running = supervise(role, mailbox, load, options.restarts ?? RestartPolicy.standard, host)
    if (retirement === undefined) return running
    const sweeping = Stream.runForEach(retirement.changes, () => Effect.sync(() => mailbox.sweep()))
    return Effect.andThen(Effect.forkChild(sweeping), running)
  })
}

/**
 * Starts a node: attaches it to the network, and restores its roles from storage. It stops when its scope closes or
 * when it fails. Either way, none of its fibers keeps running.
 */
export const make: (
  options: Options,
) => Effect.Effect<Node, InvalidNode | NodeIdTaken, Network | Storage | Scope.Scope> = Effect.fnUntraced(
  function* (options) {
    checkOptions("Node.make", options, nodeForms)
    const { admitsAll = false, id, members } = options
    const invalid = (problem: string) => new InvalidNode({ node: id, problem })
    const problem = problemWith(options)
    if (problem !== undefined) return yield* invalid(problem)
    const signer = options.roles.find((role) => role.signs)
    const keys = signer && (yield* Keyring)(id)
    if (signer !== undefined && keys?.node !== id) {
      return yield* invalid(`role "${signer.name}" signs, but the node has no keys; provide a Keyring that holds them`)
    }

    const network = yield* Network
    const storage = yield* Storage
    const recorder = yield* Recorder
    const commit = yield* GroupCommit.make(storage)
    const router = yield* Router.make({ node: id, members, admitsAll, network, edge: options.edge ?? "checked" })
    const roles = supervised(options, router, { network, storage, commit, keys })

    const outer = yield* Effect.scope
    const scope = yield* Scope.fork(outer)
    yield* Scope.provide(network.attach(id, router.deliver), scope)
    recorder?.({ _tag: "Started", node: id })
    let violation: string | undefined
    yield* Scope.addFinalizer(
      scope,
      Effect.sync(() => {
        router.close()
        recorder?.({ _tag: "Stopped", node: id, ...violation === undefined ? {} : { violation } })
      }),
    )
    for (const [role, listener] of Object.entries(options.onEvent ?? {})) {
      yield* Scope.provide(router.onEvent(role, listener), scope)
    }
    const failed = yield* Deferred.make<never, NodeFailed>()
    for (const role of roles) {
      yield* Effect.forkIn(Effect.catch(role, (error) => Deferred.fail(failed, error)), scope)
    }
    // A fiber of the node cannot close the node's scope: closing waits for all its fibers.
    const failure = yield* Deferred.make<never, NodeFailed>()
    const stop = (error: NodeFailed) => {
      violation = error.violation
      return Effect.andThen(Scope.close(scope, Exit.fail(error)), Deferred.fail(failure, error))
    }
    yield* Effect.forkIn(Effect.catch(Deferred.await(failed), stop), outer)

    return {
      id,
      members,
      endpoint: (endpoint) => {
        checkOptions("endpoint", endpoint, { name: "string", receives: "any", onMessage: "function" })
        return Effect.filterOrFail(
          router.endpoint(endpoint),
          (opened) => opened !== undefined,
          () => invalid(`the name "${endpoint.name}" is taken; give each endpoint its own name`),
        )
      },
      onEvent: router.onEvent,
      failure: Deferred.await(failure),
    } satisfies Node
  },
  inFlatMemory,
)
