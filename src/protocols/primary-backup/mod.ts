/**
 * Primary/backup: a replicated log that writes to every server of a view.
 *
 * @module
 */
export { InvalidGroup, layer, layerPaxos, type Options, type PaxosOptions, type Refused } from "./layer.ts"
export { Ping } from "./messages.ts"
export { primaryBackup, type WithViewService } from "./primaryBackupProtocol.ts"
export type { Policy } from "./succession.ts"
export * as View from "./View.ts"
export { ViewSource, type ViewSourceService } from "./viewSourceLayer.ts"
