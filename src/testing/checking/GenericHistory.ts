/**
 * Checks generic broadcast (Pedone and Schiper, "Handling message semantics with generic broadcast protocols"), event by
 * event.
 *
 * It needs no search. The first execution of a command, at any replica, puts it after the conflicting commands that have
 * run by then. If all replicas keep to that, the order of first executions explains them all. That order has no cycle,
 * and a command that ran before another was submitted comes first in it.
 *
 * @module
 */
import { Equal } from "effect"
import { violated } from "../../internal/invariant.ts"
import { checkOptions } from "../../internal/options.ts"
import type { TraceEvent } from "../../model/Trace.ts"
import type { GenericClaims } from "../../protocols/Claims.ts"
import { clientName, type Command, Committed, Executed, Submit } from "../../protocols/generic/messages.ts"
import type { Relation } from "../../protocols/generic/relations.ts"
import * as Message from "../../role/Message.ts"

/** The relation of conflict, and what the protocol claims about real time. */
export interface Options extends Relation, Partial<Pick<GenericClaims, "orderedAt">> {}

/** A broken rule. */
export interface Violation {
  readonly rule: "order" | "real time" | "validity" | "once"
  readonly what: string
}

/** A submitted command, and how far it has come at any replica. */
export interface Entry {
  readonly command: Command
  readonly status: "submitted" | "committed" | "executed"
  /** The conflicting commands that must run first: by real time, and once it is executed, by the order of replicas. */
  readonly after: ReadonlySet<string>
}

/** All that a checker remembers, as plain data. It leaves out every order that does not matter. */
export interface GenericHistory {
  readonly commands: ReadonlyMap<string, Entry>
  /** The ids that each replica has executed since its last start. */
  readonly executed: ReadonlyMap<string, ReadonlySet<string>>
  readonly violations: ReadonlyArray<Violation>
}

/** The history before any event. */
export const empty: GenericHistory = { commands: new Map(), executed: new Map(), violations: [] }

/** The ids of the commands that are committed or executed anywhere. */
export const chosen = ({ commands }: GenericHistory): ReadonlyArray<string> =>
  [...commands].flatMap(([id, { status }]) => status === "submitted" ? [] : [id])

/** The chosen commands that a replica has yet to execute. In the end there must be none. */
export const missingAt = (history: GenericHistory, replica: string): ReadonlyArray<string> =>
  chosen(history).filter((id) => !history.executed.get(replica)?.has(id))

/** Says a violation in words. */
export const format = ({ rule, what }: Violation): string => `${rule}: ${what}`

/** Takes the events of all replicas in the order in which they happened. Its cost is square in the commands per key. */
export class Checker {
  readonly #options: Options
  readonly #commands = new Map<string, Entry>()
  readonly #executed: Map<string, Set<string>>
  readonly #violations: Array<Violation>
  readonly #idsByKey = new Map<string, Set<string>>()
  /** The role that executes commands. Its restart is that of the replica. */
  #executor: string | undefined

  /** Goes on from a history, and leaves that unchanged. */
  constructor(options: Options, { commands, executed, violations }: GenericHistory = empty) {
    checkOptions("GenericHistory.Checker", options, {
      conflicts: "function",
      keysOf: "function",
      orderedAt: ["commit", "execution"],
    }, "misspellings")
    this.#options = options
    this.#executed = new Map(Array.from(executed, ([replica, ids]) => [replica, new Set(ids)]))
    this.#violations = [...violations]
    for (const entry of commands.values()) this.#add(entry)
  }

  /** What it has seen. Later events change this value. */
  get history(): GenericHistory {
    return { commands: this.#commands, executed: this.#executed, violations: this.#violations }
  }

  /** A client submits a command. Throws if its id is taken. */
  submitted(command: Command): void {
    if (this.#commands.has(command.id)) throw new Error(`two commands have the id ${command.id}: give each its own`)
    const after = this.#options.orderedAt === "execution" ? new Set<string>() : this.#rivals(command, "committed")
    this.#add({ command, status: "submitted", after })
  }

  /** A replica says that a command is committed. */
  committed(replica: string, id: string): void {
    const entry = this.#commands.get(id)
    if (entry === undefined) this.#report("validity", `${replica} committed ${id}, which nobody submitted`)
    else if (entry.status === "submitted") this.#commands.set(id, { ...entry, status: "committed" })
  }

  /** A replica executes a command. */
  executed(replica: string, { id, operation }: Command): void {
    const [entry, step] = [this.#commands.get(id), `${replica} executed ${id}`]
    if (entry === undefined) return this.#report("validity", `${step}, which nobody submitted`)
    if (!Equal.equals(entry.command.operation, operation)) this.#report("validity", `${step} with another operation`)
    const done = this.#executed.get(replica) ?? new Set()
    if (done.has(id)) return this.#report("once", `${step} twice`)
    const skipped = () => this.#entry(id).after.values().find((other) => !done.has(other))
    if (entry.status !== "executed") {
      const early = skipped()
      if (early !== undefined) {
        const cure = 'If a commit does not fix the order, claim orderedAt: "execution"'
        this.#report("real time", `${step} without ${early}, which was committed before ${id} was submitted. ${cure}`)
      }
      this.#commands.set(id, { ...entry, status: "executed", after: this.#rivals(entry.command, "executed") })
    }
    const first = skipped()
    if (first !== undefined) this.#report("order", `${step} without ${first}, but ${first} has run without ${id}`)
    this.#executed.set(replica, done.add(id))
  }

  /** A replica starts again, with nothing executed. */
  restarted(replica: string): void {
    this.#executed.delete(replica)
  }

  /** A role emits an event, which may be `Committed` or `Executed`. */
  emitted(replica: string, event: unknown): void {
    if (Message.is(Committed, event)) this.committed(replica, event.id)
    if (Message.is(Executed, event)) this.executed(replica, event.command)
  }

  /** Takes any event from the trace of running nodes. */
  observe(event: TraceEvent): void {
    if (event._tag === "Started") this.restarted(event.node)
    if (event._tag === "Restarted" && event.self.role === this.#executor) this.restarted(event.self.node)
    if (event._tag === "Sent" && event.from.role === clientName && Message.is(Submit, event.message)) {
      this.submitted(event.message.command)
    }
    if (event._tag !== "Emitted") return
    if (Message.is(Executed, event.event)) this.#executor = event.self.role
    this.emitted(event.self.node, event.event)
  }

  #add(entry: Entry): void {
    const { id } = entry.command
    this.#commands.set(id, entry)
    for (const key of this.#options.keysOf(entry.command)) {
      this.#idsByKey.set(key, (this.#idsByKey.get(key) ?? new Set<string>()).add(id))
    }
  }

  #entry(id: string): Entry {
    return this.#commands.get(id) ?? violated(`the command ${id} is unknown`)
  }

  /** The commands of this status that conflict with this one. */
  #rivals(command: Command, status: Entry["status"]): ReadonlySet<string> {
    const { conflicts, keysOf } = this.#options
    const isRival = (other: Entry) => other.status === status && conflicts(other.command, command)
    const near = keysOf(command).flatMap((key) => [...this.#idsByKey.get(key) ?? []])
    return new Set(near.filter((id) => isRival(this.#entry(id))))
  }

  #report(rule: Violation["rule"], what: string): void {
    this.#violations.push({ rule, what })
  }
}
