export { makeProposer } from "./roles.ts" // FORWARD
