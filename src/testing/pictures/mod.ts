/**
 * Prints counterexamples in a terminal, and draws them as pages for a browser.
 *
 * @module
 */
export { offer, picturesIn, printReport } from "./printReport.ts"
