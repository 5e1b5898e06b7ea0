/**
 * What a full cluster advises, in its errors, its logs and its status.
 *
 * @module
 */

const deleting = "delete data that is no longer needed (synod kv delete, synod workflows purge, synod queues purge)"

/** What a full node lacks, and how to make room. */
export const lackOf = (
  { isDisk = false }: { readonly isDisk?: boolean },
): { readonly what: string; readonly cure: string } =>
  isDisk
    ? { what: "disk space", cure: `${deleting}, or give the node a larger disk` }
    : { what: "memory", cure: `${deleting}, or give the node more memory (--max-old-space-size)` }
