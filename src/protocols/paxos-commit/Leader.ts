export { makeLeader } from "./roles.ts" // FORWARD
