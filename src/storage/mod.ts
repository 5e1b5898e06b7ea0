/**
 * The contract of a node's disk, and a disk in memory.
 *
 * @module
 */
export {
  type Contents,
  makeDisk,
  type MemoryDisk,
  Storage,
  StorageError,
  type StorageService,
  type TextStorage,
  type Write,
} from "./Storage.ts"
