/** Environment variables that are not in UTF-8. */
import { expect, it } from "vitest"
import { garbledIn } from "../../../src/serve/settings/load.ts"
import { execute, running, synodItself } from "../../cli/program.ts"

const latin1 = (text: string) => Uint8Array.from(text, (character) => character.charCodeAt(0))

it("finds a variable of this program that is not in UTF-8, and ignores those of other programs", () => {
  expect(garbledIn(latin1("A=1\0SYNOD_TOKEN=caf\u00E9\0B=2\0"))).toBe("SYNOD_TOKEN")
  expect(garbledIn(latin1("A=caf\u00E9\0SYNOD_TOKEN=cafe\0"))).toBeUndefined()
  expect(garbledIn(new Uint8Array())).toBeUndefined()
})

it.each(["serve", "start", "status"])(
  "%s does not run if its token is in another encoding",
  async (command) => {
    const script = `SYNOD_TOKEN=$(printf 'caf\\351'); export SYNOD_TOKEN; exec "$@"`
    const { code, err } = await execute("sh", ["-c", script, "sh", ...running(synodItself, command)])
    expect(err).toContain("the environment variable SYNOD_TOKEN is not in UTF-8")
    expect(code).toBe(1)
  },
)
