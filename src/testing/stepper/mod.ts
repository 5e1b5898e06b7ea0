/**
 * Lets a reader step through a model in a browser.
 *
 * @module
 */
export * as Stepper from "./Stepper.ts"
