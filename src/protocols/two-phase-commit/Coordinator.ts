export { makeCoordinator } from "./roles.ts" // FORWARD
