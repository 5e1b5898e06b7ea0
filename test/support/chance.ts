/** Seeded choices for randomized tests. */
export { between, calm, oneOf } from "../../src/testing/campaign/chance.ts"
