/**
 * The limits of sign-in.
 *
 * @module
 */

/** Providers keep tokens short enough for the headers of proxies. */
export const maxTokenLength = 8192

/** Real documents have a few kilobytes. */
export const maxDownloadBytes = 262_144

/** How long one download from the issuer may take. */
export const downloadTimeoutMs = 5000
