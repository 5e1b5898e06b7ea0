/**
 * All that a client needs of the world: sockets, time and chance. A simulation replaces them.
 *
 * @module
 */
import type { Identity } from "../model/Identity.ts"
import type { Request, Response } from "../replicated/wire/messages.ts"
import type { SynodError } from "./errors.ts"

export type Cancel = () => void

/** Hears of a socket. None of these is called before `connect` has returned, or after `close`. */
export interface SocketListener {
  readonly opened: (node: string, cluster: Identity | undefined) => void
  readonly received: (response: Response) => void
  /** The socket has ended, or never opened. Only after "Unavailable" is another attempt of any use. */
  readonly lost: (error: SynodError<never>) => void
}

/** Requests arrive in order. If one is lost, all later ones are lost too. */
export interface Socket {
  readonly send: (request: Request) => void
  /** Sends what remains, and closes the socket. */
  readonly close: () => void
}

export interface Host {
  /** Connects to the client's one address. With `via`, the node there forwards the socket to the node of that name. */
  readonly connect: (via: string | undefined, listener: SocketListener) => Socket
  /** A hidden tab delays timers by up to a minute, so nothing waits for one unless something has failed. */
  readonly after: (delayMs: number, run: () => void) => Cancel
  /** Runs a function once the present one has returned. It takes no timer. */
  readonly soon: (run: () => void) => void
  /** It goes on while the device sleeps, and it may jump. */
  readonly nowMs: () => number
  /** From 0 up to 1. */
  readonly random: () => number
  /** Reports that the device has woken, the network is back, or the tab is hidden or shown. */
  readonly onWake: (listener: () => void) => Cancel
  /** Whether the page is in a tab that nobody sees. */
  readonly isHidden: () => boolean
  /** Resolves when all sockets that were told to close have done so. */
  readonly closed: () => Promise<void>
}
