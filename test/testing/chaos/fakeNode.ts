/**
 * A fake node. It creates its disk, prints how it was started, and behaves according to the words in `FAKE`. Without
 * any it serves until it is killed.
 */
import { mkdirSync, statSync, writeFileSync } from "node:fs"
import process from "node:process"
const { FAKE = "", SYNOD_DIRECTORY: directory = "", SYNOD_DISK: disk = "" } = process.env

if (disk === "existing" && FAKE.includes("read-only") && ((statSync(directory).mode ?? 0) & 0o200) === 0) {
  console.error("let the node's user write the directory")
  process.exit(1)
}
if (disk === "existing" && FAKE.includes("refuses")) {
  console.error(FAKE.includes("cure") ? `start the node as "replaced"` : "something is wrong")
  process.exit(1)
}
mkdirSync(directory, { recursive: true })
if (disk !== "existing") writeFileSync(`${directory}/synod.db`, "a record of this node ".repeat(1000))
console.log(`process ${process.pid} started as ${disk}`)
console.log("serves clients at somewhere")
if (FAKE.includes("ends")) process.exit(3)
for (let number = 0;; number++) {
  await new Promise((resolve) => setTimeout(resolve, 10))
  if (!FAKE.includes("writes")) continue
  try {
    writeFileSync(`${directory}/number`, `${number}`)
  } catch (cause) {
    console.error(String(cause))
    process.exit(1)
  }
}
