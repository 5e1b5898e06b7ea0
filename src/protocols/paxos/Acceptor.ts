export { Acceptor } from "./roles.ts" // FORWARD
