/**
 * Primary/backup: a replicated log that writes to every server of a view.
 *
 * @example A log with one backup
 * ```ts
 * import { layer, type Options } from "@synod/synod/protocols/primary-backup"
 *
 * const log = ({ id, members }: Options) => layer({ id, members, backups: 1 })
 * ```
 * @module
 */
export { InvalidGroup, layer, layerPaxos, type Options, type PaxosOptions, type Refused } from "./layer.ts"
export { Ping } from "./messages.ts"
export { primaryBackup, type WithViewService } from "./primaryBackupProtocol.ts"
export type { Policy } from "./succession.ts"
export * as View from "./View.ts"
export { ViewSource, type ViewSourceService } from "./viewSourceLayer.ts"
