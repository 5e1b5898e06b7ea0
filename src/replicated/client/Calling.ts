export type { CallOptions, ReadOptions } from "./TypedClient.ts" // FORWARD
