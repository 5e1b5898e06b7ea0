export { Accepted } from "./messages.ts" // FORWARD
export { Prepared } from "./messages.ts" // FORWARD
