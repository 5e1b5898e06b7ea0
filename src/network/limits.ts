/**
 * The limits of the network over WebSockets.
 *
 * @module
 */

/** The defaults of the option `limits`, which describes each. Bytes are those of UTF-8. */
export const defaultLimits = {
  frameBytes: 16 * 2 ** 20,
  queuedBytes: 64 * 2 ** 20,
  queuedDatagrams: 65_536,
  framesPerSecond: 100_000,
  pendingHandshakes: 64,
  handshake: "5 seconds",
} as const

/** How many bytes the connecting side may send before its proof. That is enough for two short messages. */
export const maxBytesBeforeProof = 4096

/** The most bytes in a message of the accepting side, which sends only its part of the handshake. */
export const maxAnswerBytes = 4096

/** The most texts that may wait to be read. A handshake never has more than one. */
export const maxUnreadTexts = 2

/** The most pings to accept while earlier answers wait to be written. Their answers take some 130 KiB. */
export const maxUnansweredPings = 1024

/** The shortest secret of a cluster, in UTF-16 units. */
export const minSecretLength = 16

/** The shortest RSA keys that TLS accepts (NIST SP 800-57). */
export const minRsaBits = 2048
