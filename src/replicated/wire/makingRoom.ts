/**
 * What a full cluster advises, in its errors, its logs and its status.
 *
 * @module
 */

/** How to make room. */
export const makingRoom: string = "delete data that is no longer needed (synod kv delete, synod workflows purge, " +
  "synod queues purge), or give the node more memory (--max-old-space-size)"
