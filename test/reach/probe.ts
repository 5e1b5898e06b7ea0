/** Notes each branch in a file when this process first runs it. */
import { appendFileSync } from "node:fs"

const file = new URL("../../reached.txt", import.meta.url)
const seen = new Uint8Array(2 ** 16)

export const $reached = (id: number): void => {
  if (seen[id] === 1) return
  seen[id] = 1
  appendFileSync(file, `${id}\n`)
}
