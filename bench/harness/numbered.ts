/**
 * Texts that differ. A write set holds equal ones only once, which would flatter Synod.
 *
 * @module
 */

/** The text with a number in place of its start. */
export const numbered = (text: string, number: number): string => `${number}${text.slice(`${number}`.length)}`
