/**
 * Sends requests to the public routes. The token lives only here, in memory.
 *
 * @module
 */
import type { Schema } from "effect"

/** Why a request has failed. The status is 0 if no answer came. */
export interface Failure {
  readonly isOk: false
  readonly status: number
  readonly detail: string
}

export type Answer<A> = { readonly isOk: true; readonly value: A } | Failure

export interface Query {
  readonly [name: string]: string
}

interface Options {
  readonly query?: Query
  readonly body?: Schema.Json
  readonly timeoutMs?: number
  readonly until?: AbortSignal
}

export const pathOf = (table: string, rest = ""): string => `tables/${encodeURIComponent(table)}${rest}`

export const needsToken = (answer: Answer<unknown>): boolean => !answer.isOk && [401, 403].includes(answer.status)

/** A proxy's refusal is not JSON. */
export const failureOf = async (response: Response): Promise<Failure> => {
  const { status, statusText } = response
  const { detail = `the answer was ${status} ${statusText}` } = Object(await response.json().catch(() => ({})))
  return { isOk: false, status, detail: status === 421 ? `${detail} (reload this page)` : `${detail}` }
}

export class Api {
  token = ""
  /** The first cluster that has answered. No change may go to another one that takes over the address. */
  private cluster: string | null = null
  private readonly root: string

  /** `root` leads from the page to `/v1/`. It is relative, because a proxy may serve both below a path. */
  constructor(root: string) {
    this.root = root
  }

  /** `A` is the type of the route's Schema. */
  async ask<A>(
    method: string,
    path: string,
    { body, query, timeoutMs = 15_000, until }: Options = {},
  ): Promise<Answer<A>> {
    const headers = {
      // A header has one byte per character.
      ...this.token !== "" &&
        { authorization: `Bearer ${String.fromCharCode(...new TextEncoder().encode(this.token))}` },
      ...this.cluster !== null && { "synod-cluster": this.cluster },
      ...body !== undefined && { "content-type": "application/json" },
    }
    const signal = AbortSignal.any([AbortSignal.timeout(timeoutMs), ...until ? [until] : []])
    const init = { method, headers, signal, cache: "no-store", redirect: "error", body: JSON.stringify(body) } as const
    try {
      const response = await fetch(`${this.root}${path}${query ? `?${new URLSearchParams(query)}` : ""}`, init)
      this.cluster ??= response.headers.get("synod-cluster")
      return response.ok ? { isOk: true, value: JSON.parse(await response.text()) } : await failureOf(response)
    } catch {
      const why = signal.aborted ? `gave no answer within ${timeoutMs / 1000} seconds` : "cannot be reached"
      return { isOk: false, status: 0, detail: `the node ${why}` }
    }
  }
}
