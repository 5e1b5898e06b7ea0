export { nested } from "./runStep.ts" // FORWARD
export { release } from "./runStep.ts" // FORWARD
