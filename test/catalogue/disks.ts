/** Disks that do not store writes as they were given. */
import type { Write } from "../../src/storage/Storage.ts"
import type { Tampering } from "../../src/testing/campaign/mod.ts"

const isAppend = ({ _tag }: Write): boolean => _tag === "ChangeLog"

/** An append reaches the disk only with the next write, so everything else written with it overtakes it. */
export const overtaken: Tampering = {
  storage: (disk) => {
    let late: ReadonlyArray<Write> = []
    return {
      ...disk,
      write: (writes) => {
        disk.write([...writes.filter((write) => !isAppend(write)), ...late])
        late = writes.filter(isAppend)
      },
    }
  },
}

/** An entry's ballot reaches the disk, but its commands do not. */
export const torn: Tampering = {
  storage: (disk) => ({
    ...disk,
    write: (writes) =>
      disk.write(writes.map((write) =>
        write._tag !== "ChangeLog" || !write.log.startsWith("Replica.log/") ? write : {
          ...write,
          writes: write.writes.map(({ index, value }) => ({ index, value: { ...Object(value), commands: [] } })),
        }
      )),
  }),
}
