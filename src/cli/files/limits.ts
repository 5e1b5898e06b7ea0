/**
 * The limits of `synod import` and `synod export`.
 *
 * @module
 */

/** The longest text of one row in a file. A quote that is never closed would otherwise fill the memory. */
export const maxRecordLength: number = 2 ** 22

/** The header is among this many first rows. */
export const maxHeaderRow = 50

/** An export whose rows have more different fields has one column for the whole row. */
export const maxColumns = 1000

/** A check ends after this many faults. */
export const maxFaults = 50
