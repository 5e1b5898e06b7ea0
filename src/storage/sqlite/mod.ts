/**
 * A node's disk in a directory. Its data is in a journal.
 *
 * The entry is named after SQLite, which holds the data of disk formats 1 to 6, and programs import it by that name. In
 * later formats, SQLite only locks the directory and records the format.
 *
 * @example Create a node's disk
 * ```ts
 * import { NodeId } from "@synod/synod"
 * import { SqliteStorage } from "@synod/synod/storage/sqlite"
 *
 * const disk = SqliteStorage.layer({ directory: "data", cluster: "shop", node: NodeId.NodeId.make("a"), start: "new" })
 * ```
 * @module
 */
export { type Backup, readBackup } from "./backup.ts"
export { DirectoryRefused, Reason } from "./failures.ts"
export { SqliteDisk, type SqliteDiskService } from "./serve.ts"
export * as SqliteStorage from "./SqliteStorage.ts"
