/**
 * A protocol for generic broadcast as a value, and its roles on a node, behind the `GenericBroadcast` interface.
 *
 * @module
 */
import { Deferred, Effect, Exit, Layer, Random, type Scope } from "effect"
import { checkOptions, type Forms, only } from "../../internal/options.ts"
import type { Network } from "../../network/Network.ts"
import * as Message from "../../role/Message.ts"
import type { Role } from "../../role/Role.ts"
import type { Storage } from "../../storage/Storage.ts"
import { checkDefinition, type GenericClaims, usualOfGeneric } from "../Claims.ts"
import { CommandPending, GenericBroadcast, type GenericBroadcastService } from "../GenericBroadcast.ts"
import * as Roles from "../Roles.ts"
import { clientMessages, clientName, Command, Committed, Executed, Submit } from "./messages.ts"
import { type Relation, totalOrder } from "./relations.ts"

export type { GenericClaims }
export type { Refused } from "../Roles.ts"
export type { Timeouts } from "../Timeouts.ts"
export { Command, Committed, Executed, Submit }
export * from "./relations.ts"

/** The settings of the roles, the same at every member. */
export interface RoleOptions extends Roles.RoleOptions, Relation {}

/** What makes such a protocol. */
export interface Definition extends Omit<Roles.Definition, "makeRoles">, Partial<GenericClaims> {
  /** The roles that each member runs. */
  readonly makeRoles: (options: RoleOptions) => ReadonlyArray<Role>
}

/** The options of a node. By default, commands conflict if they share a key, and all have the same key. */
export interface Options extends Omit<Roles.Options, "retirement" | "onEvent">, Partial<Relation> {
  /** Applies a command to this node's state. That state starts empty, because a node replays all commands at its start. */
  readonly execute?: (command: Command) => unknown
}

/** A protocol behind `GenericBroadcast`. One of its roles receives `Submit`, and they emit `Committed` and `Executed`. */
export interface GenericProtocol extends Pick<Definition, "name" | "makeRoles" | "setsOf">, GenericClaims {
  readonly kind: "generic"
  /** The `makeRoles` that its nodes run. `main` refuses a copy that has replaced only the other field. */
  readonly madeOf: Definition["makeRoles"]
  /** Starts a node and returns its `GenericBroadcast`. The node stops with the scope. */
  readonly make: (
    options: Options,
  ) => Effect.Effect<GenericBroadcastService, Roles.Refused, Network | Storage | Scope.Scope>
  /** Starts a node and provides its `GenericBroadcast`. */
  readonly layer: (options: Options) => Layer.Layer<GenericBroadcast, Roles.Refused, Network | Storage>
}

interface Progress {
  readonly committed: Deferred.Deferred<void>
  readonly executed: Deferred.Deferred<unknown>
}

/** Executes commands, and tells this node's clients how far theirs have come. */
const listener = (waiting: Map<string, Progress>, { execute }: Options) => {
  // A role that restarts without its node replays commands that the state has already.
  const done = new Set<string>()
  const finish = (id: string, result: Exit.Exit<unknown>) => {
    const progress = waiting.get(id)
    if (progress === undefined) return
    waiting.delete(id)
    Deferred.doneUnsafe(progress.committed, Exit.void)
    Deferred.doneUnsafe(progress.executed, result)
  }
  return (event: Message.Any): void => {
    if (Message.is(Committed, event)) {
      const progress = waiting.get(event.id)
      if (progress !== undefined) Deferred.doneUnsafe(progress.committed, Exit.void)
    } else if (Message.is(Executed, event) && !done.has(event.command.id)) {
      done.add(event.command.id)
      try {
        finish(event.command.id, Exit.succeed(execute?.(structuredClone(event.command))))
      } catch (defect) {
        finish(event.command.id, Exit.die(defect))
        throw defect
      }
    }
  }
}

const { onEvent: _onEvent, retirement: _retirement, ...sharedForms } = Roles.forms
const nodeForms: Forms<Options> = { ...sharedForms, conflicts: "function", keysOf: "function", execute: "function" }

/** Starts a node and returns its `GenericBroadcast`. The node stops when the scope closes. */
const makeBroadcast: (
  protocol: Definition & GenericClaims,
  options: Options,
) => Effect.Effect<GenericBroadcastService, Roles.Refused, Network | Storage | Scope.Scope> = Effect.fnUntraced(
  function* (protocol, options) {
    checkDefinition("generic", protocol)
    checkOptions(protocol.name, options, nodeForms)
    const { keysOf = totalOrder.keysOf, timeout = "5 seconds" } = options
    const { conflicts = (a, b) => keysOf(a).some((key) => keysOf(b).includes(key)) } = options
    const waiting = new Map<string, Progress>()
    const { node, roles } = yield* Roles.start(
      { ...protocol, makeRoles: (common) => protocol.makeRoles({ ...common, conflicts, keysOf }) },
      clientMessages,
      only(sharedForms, options),
      listener(waiting, options),
    )
    const receiver = Roles.receiverOf(roles, ...clientMessages.requests).name
    const client = yield* node.endpoint({ name: clientName, receives: [], onMessage: () => {} })
    // The ids must differ from those of earlier runs.
    let last = yield* Random.nextIntBetween(0, 2 ** 52)
    const wait = <A>(id: string, awaited: keyof Progress, deferred: Deferred.Deferred<A>) =>
      // The caller must not go on in the middle of a role's events: it could stop the node before the next one.
      Effect.timeoutOrElse(Effect.ensuring(Deferred.await(deferred), Effect.interruptible(Effect.yieldNow)), {
        duration: timeout,
        orElse: () => Effect.fail(new CommandPending({ id, awaited })),
      })
    return {
      failure: node.failure,
      submit: (operation) =>
        Effect.sync(() => {
          const id = `${node.id}.${(++last).toString(36)}`
          const command = { id, operation: Roles.copyOf("a command", operation) }
          // If the relation cannot read this operation, the caller must fail, and not every replica.
          keysOf(command)
          conflicts(command, command)
          const [committed, executed] = [Deferred.makeUnsafe<void>(), Deferred.makeUnsafe<unknown>()]
          if (client.send(receiver, "", Submit({ command }))) waiting.set(id, { committed, executed })
          return { command, committed: wait(id, "committed", committed), executed: wait(id, "executed", executed) }
        }),
    }
  },
)

/** The protocol that these roles speak. */
export const make = (definition: Definition): GenericProtocol => {
  const roles = { ...usualOfGeneric, ...definition }
  return {
    ...roles,
    kind: "generic",
    madeOf: roles.makeRoles,
    make: (options) => makeBroadcast(roles, options),
    layer: (options) => Layer.effect(GenericBroadcast, makeBroadcast(roles, options)),
  }
}
