export type { Host } from "./cluster.ts" // FORWARD
