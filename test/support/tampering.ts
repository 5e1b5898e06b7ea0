/** Faults that a test puts between nodes and their environment, to see whether a campaign notices them. */
import { Effect } from "effect"
import type { Tampering } from "../../src/testing/campaign/mod.ts"
import type { Write } from "../../src/storage/mod.ts"

/** A disk that loses some writes. */
export const losing = (isLost: (write: Write) => boolean): Tampering => ({
  storage: (disk) => ({ ...disk, write: (writes) => disk.write(writes.filter((write) => !isLost(write))) }),
})

/** A disk that loses all writes to the cell of this name. */
export const losingCell = (name: string): Tampering =>
  losing((write) => write._tag === "SetCell" && write.cell.startsWith(`${name}/`))

/** A disk that reports a sync too early. */
export const hasty: Tampering = {
  storage: (disk) => ({ ...disk, sync: Effect.asVoid(Effect.forkDetach(disk.sync)) }),
}

/** A network that changes one field in all messages of this name. */
export const saying = (name: string, field: string, value: unknown): Tampering => ({
  network: (network) => ({
    ...network,
    send: ({ message, ...addresses }) => {
      const isChanged = typeof message === "object" && message !== null && "_tag" in message && message._tag === name
      network.send({ ...addresses, message: isChanged ? { ...message, [field]: value } : message })
    },
  }),
})
