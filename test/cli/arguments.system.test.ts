/** Text in another encoding never turns into other text. */
import { fileURLToPath } from "node:url"
import { expect, it } from "vitest"
import { execute, running, synodItself } from "./program.ts"

const relay = fileURLToPath(new URL("./relay.ts", import.meta.url))

/** Runs the program with a word that `printf` makes, so that the word can contain any bytes. */
const withWord = (word: string, program = running(synodItself)) =>
  execute("sh", ["-c", `word=$(printf '${word}'); exec "$@" kv get "$word" --nodes ""`, "sh", ...program])

const refused = { code: 1, err: expect.stringContaining("argument 3 is not in UTF-8 but in another encoding") }
const accepted = { code: 1, err: expect.stringContaining("the nodes of a client: ") }

it("a key in Latin-1 is refused, even if another program has passed it on", async () => {
  expect(await withWord("caf\\351")).toMatchObject(refused)
  expect(await withWord("caf\\351", running(relay, synodItself))).toMatchObject(refused)
})

it("a key in UTF-8 is accepted, even with the replacement character itself", async () => {
  expect(await withWord("caf\\303\\251")).toMatchObject(accepted)
  expect(await withWord("caf\\357\\277\\275")).toMatchObject(accepted)
  expect(await withWord("caf\\357\\277\\275", running(relay, synodItself))).toMatchObject(accepted)
})
