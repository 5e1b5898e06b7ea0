/**
 * The contract of a node's disk, and a disk in memory.
 *
 * @module
 */
export { makeDisk, type MemoryDisk } from "./Storage.ts"
export { type Contents, Storage, StorageError, type StorageService, type TextStorage, type Write } from "./Storage.ts"
