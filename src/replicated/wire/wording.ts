/**
 * The words of refusals that several programs share.
 *
 * @module
 */

/** The defect of a call whose answer is too long to be kept. Logs of commands hold it, so it must not change. */
export const tooLongToKeep = (length: number, maxLength: number): string =>
  `its answer is ${length} characters of JSON; at most ${maxLength} can be kept`

const deleting = "delete data that is no longer needed (synod kv delete, synod workflows purge, synod queues purge)"

/** What a full node lacks, and how to make room. Errors, logs and the status all say this. */
export const lackOf = (
  { isDisk = false }: { readonly isDisk?: boolean },
): { readonly what: string; readonly cure: string } =>
  isDisk
    ? { what: "disk space", cure: `${deleting}, or give the node a larger disk` }
    : { what: "memory", cure: `${deleting}, or give the node more memory (--max-old-space-size)` }

/** For an address at which several clusters answer. */
export const cureOfBalancer = "A balancer must lead to the nodes of only one partition, which reach the others"
