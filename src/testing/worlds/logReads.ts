export type { Readings } from "./logProperties.ts" // FORWARD
