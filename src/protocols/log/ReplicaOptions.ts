export { type ReplicaOptions } from "./settings.ts" // FORWARD
