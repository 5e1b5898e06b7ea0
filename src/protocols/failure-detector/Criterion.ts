export { timeout } from "./Detector.ts" // FORWARD
