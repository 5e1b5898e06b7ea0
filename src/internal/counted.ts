/**
 * Formats counts and sizes.
 *
 * @module
 */

/** Formats a count with its noun, as in `1 day` and `1,024 events`. */
export const counted = (count: number, what: string): string =>
  `${count.toLocaleString("en-US")} ${what}${count === 1 ? "" : "s"}`

/** Formats a size, as in `12 KiB` and `3.5 MiB`. */
export const sizeOf = (bytes: number): string =>
  bytes < 2 ** 20 ? `${Math.ceil(bytes / 2 ** 10)} KiB` : `${(bytes / 2 ** 20).toFixed(1)} MiB`
