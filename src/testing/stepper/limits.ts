/**
 * The limits of the stepper's server.
 *
 * @module
 */

/** The most steps of a walk, with its start. The server repeats them for each request. */
export const maxSteps = 1000

/** The body of one request, in bytes. */
export const maxBodyBytes = 64 * 1024

/** How long one request may take, in seconds. */
export const maxRequestSeconds = 60

/** The estimated size of the tables of one search, in bytes. */
export const maxSearchBytes = 2 ** 29
