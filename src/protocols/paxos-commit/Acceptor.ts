export { makeAcceptor } from "./roles.ts" // FORWARD
