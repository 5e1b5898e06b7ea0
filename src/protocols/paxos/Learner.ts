export { makeLearner } from "./roles.ts" // FORWARD
