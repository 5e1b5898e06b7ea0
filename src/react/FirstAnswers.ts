/**
 * The answers with which a server has rendered the page.
 *
 * @module
 */
import { ofText } from "../model/hash.ts"
import type { Snapshot } from "../client/types.ts"
import type { Preloaded } from "./preload.ts"

/** The user to whom a page has first offered each answer, by the answer's fingerprint. */
export type Owners = Map<string, number>

const fingerprintOf = (key: string, data: unknown): string => `${ofText(JSON.stringify([data]))} ${key}`

/** Each answer serves once, and only the user for whom it was read. Later it would be out of date. */
export class FirstAnswers {
  /** By the key of their query. */
  readonly all: ReadonlyMap<string, Snapshot<unknown>>
  /** The owner of each answer that has not served yet. */
  private unused: Map<string, number> | undefined
  private readonly user: number
  private readonly owners: Owners

  constructor(preloaded: Preloaded, user: number, owners: Owners) {
    this.all = new Map(Object.entries(preloaded).map(([key, data]) => [key, { status: "success", data }]))
    this.user = user
    this.owners = owners
  }

  /**
   * Notes whose answers these are. A page may pass the same ones in a new object after another user has signed in, so they are
   * known by their content. A server never gets here, and so keeps nothing of a request.
   */
  claim(): Map<string, number> {
    return this.unused ??= new Map(
      this.all.entries().map(([key, { data }]) => {
        const fingerprint = fingerprintOf(key, data)
        const owner = this.owners.get(fingerprint) ?? this.user
        this.owners.set(fingerprint, owner)
        return [key, owner]
      }),
    )
  }

  offerTo(user: number, key: string): Snapshot<unknown> | undefined {
    return this.claim().get(key) === user ? this.all.get(key) : undefined
  }

  use(key: string): void {
    this.claim().delete(key)
  }
}
