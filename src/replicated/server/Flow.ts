/**
 * The jobs of one connection.
 *
 * Lengths are in bytes or UTF-16 units, whichever is known.
 *
 * @module
 */

/** A request of a connection. */
export interface Job {
  /** Jobs of one kind probably have responses of about the same length. */
  readonly kind: string
  /** The likely length of the response, used until a job of this kind is finished. Default: long. */
  readonly likelyLength?: number
  /** The length of the request. */
  readonly length: number
  /** Starts the job. Call `Scheduler.finish` when it is finished. */
  readonly start: () => void
}

/** The common data of all connections from one address. */
export interface Origin {
  readonly address: string
  connections: number
  /** The length of their requests and unread responses. */
  kept: number
}

/** The jobs of one connection. Only schedulers use the fields. */
export interface Flow {
  readonly origin: Origin
  /** The small jobs that wait, and the number of those that run. */
  readonly small: Array<Job>
  smallRunning: number
  /** The small jobs that have started, but wait for locks. They do not count as running. */
  readonly parked: Set<Job>
  /** Whether small jobs are being started. */
  isStarting: boolean
  /** The large jobs that wait, and those that run. */
  readonly large: Array<Job>
  readonly largeRunning: Set<Job>
  /** The length of the responses that the client has not read yet. */
  unread: number
  /** The length of the requests and of the unread responses. */
  kept: number
  isOpen: boolean
}
