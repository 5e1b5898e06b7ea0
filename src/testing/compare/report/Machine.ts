export { currentMachine as machine, formatMachine as describe } from "./Report.ts" // FORWARD
