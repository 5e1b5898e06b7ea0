export { pbft } from "./layer.ts" // FORWARD
