/**
 * The contract of a node's disk, and a disk in memory.
 *
 * @example A disk in memory
 * ```ts
 * import { makeDisk, Storage } from "@synod/synod/storage"
 *
 * const disk = makeDisk() // It outlives the layer, so a node can restart on it.
 * const storage = Storage.layerMemory(disk)
 * ```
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
