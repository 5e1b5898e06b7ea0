export { Entered } from "./state.ts" // FORWARD
export { FetchedParts } from "./state.ts" // FORWARD
export { Report } from "./state.ts" // FORWARD
export { between } from "./state.ts" // FORWARD
export { isInView } from "./state.ts" // FORWARD
