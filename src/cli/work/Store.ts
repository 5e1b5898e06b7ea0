/**
 * What `synod workflows` and `synod queues` need of their services.
 *
 * @module
 */
import type { Effect, Stdio } from "effect"
import type { Cursor } from "../../model/Table.ts"
import type { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"

/** The words and states of a kind of work. */
export interface Kind<State extends string> {
  /** What groups the work, and one piece of it: "workflow" and "execution". */
  readonly group: string
  readonly piece: string
  readonly underWay: ReadonlyArray<State>
  readonly endings: ReadonlyArray<State>
}

/** Selects work by the name of its workflow or queue, and by its state. */
export interface Filter<State> {
  readonly name?: string
  readonly state?: State
}

/** The work to delete. */
export interface Doomed<State> extends Filter<State> {
  readonly state: State
  readonly olderThanMs?: number
}

/** The work of one name in one state. `ageMs` is that of the oldest. */
export interface Tally<State> {
  readonly name: string
  readonly state: State
  readonly count: number
  readonly ageMs: number | null
}

/** A piece of work in a list: for programs, and as the cells of a table. */
export interface Listed {
  readonly value: unknown
  readonly cells: ReadonlyArray<string>
}

/** Some items, and the place after which more follow. */
export interface Page<Item, Place> {
  readonly items: ReadonlyArray<Item>
  readonly next: Place | null
}

/** A call of the service. */
export type Asking<A> = Effect.Effect<A, Error, ReplicatedClient | Stdio.Stdio>

/** The service of a kind of work. `show`, `retry` and `cancel` print their outcome. */
export interface Store<State extends string> {
  /** The head of the table of `list`. */
  readonly head: ReadonlyArray<string>
  readonly count: (filter: Partial<Doomed<State>> & { readonly after?: string }) => Asking<Page<Tally<State>, string>>
  readonly list: (
    filter: Filter<State> & { readonly limit: number; readonly after?: Cursor },
  ) => Asking<Page<Listed, Cursor>>
  readonly show: (name: string, id: string) => Asking<void>
  readonly retry: (name: string, id: string) => Asking<void>
  readonly cancel: (name: string, id: string, isForced: boolean) => Asking<void>
  /** Deletes a portion. */
  readonly purge: (doomed: Doomed<State>) => Asking<{ readonly purged: number; readonly hasMore: boolean }>
}
