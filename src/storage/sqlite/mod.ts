/**
 * A node's disk in a directory. Its data is in a journal.
 *
 * The entry is named after SQLite, which holds the data of disk formats 1 to 6, and programs import it by that name. In
 * later formats, SQLite only locks the directory and records the format.
 *
 * @module
 */
export { type Backup, readBackup } from "./backup.ts"
export { DirectoryRefused, Reason } from "./failures.ts"
export { SqliteDisk, type SqliteDiskService } from "./serve.ts"
export * as SqliteStorage from "./SqliteStorage.ts"
