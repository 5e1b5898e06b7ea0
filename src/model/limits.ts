/**
 * The limits of the model.
 *
 * @module
 */

/** The longest name of a node, in ASCII characters. Disks and peers hold such names, so it must never fall. */
export const maxNodeIdLength = 64

/** How many starts a disk remembers. Every sync writes them again. */
export const maxStarts = 12
