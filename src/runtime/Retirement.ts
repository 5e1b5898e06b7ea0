export { type Retirement } from "./Node.ts" // FORWARD
