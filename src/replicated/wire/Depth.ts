export { isWithin, maxDepth } from "./limits.ts" // FORWARD
