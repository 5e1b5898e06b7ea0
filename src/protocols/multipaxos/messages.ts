export { Accept } from "./state.ts" // FORWARD
export { Accepted } from "./state.ts" // FORWARD
export { Promise } from "./state.ts" // FORWARD
