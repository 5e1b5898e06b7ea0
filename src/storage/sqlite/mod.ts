/**
 * A node's disk in a directory.
 *
 * @module
 */
export { type Backup, readBackup } from "./backup.ts"
export { DirectoryRefused, Reason } from "./failures.ts"
export { SqliteDisk, type SqliteDiskService } from "./serve.ts"
export * as SqliteStorage from "./SqliteStorage.ts"
