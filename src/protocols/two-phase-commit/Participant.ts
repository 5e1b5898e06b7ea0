export { makeParticipant } from "./roles.ts" // FORWARD
