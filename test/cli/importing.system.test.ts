/** Only a program that is run starts the command line, not one that a test or a client imports. */
import { expect, it } from "vitest"
import { release } from "../../src/serve/version.ts"
import { seats } from "./importing/theatre.ts"
import { output } from "./program.ts"

const run = (program: string, ...args: ReadonlyArray<string>) =>
  output(new URL(`importing/${program}.ts`, import.meta.url).pathname, args)

const usage = expect.stringMatching(/^ +start .*\n/m)

it("a test can import a program that calls main", () => {
  expect(seats).toBe(3)
})

it("a client that imports such a program does not run it, with any arguments", async () => {
  expect(await run("visit")).toEqual({ code: 0, out: "3 seats for nobody", err: "" })
  expect(await run("visit", "Ada", "--loge")).toEqual({ code: 0, out: "3 seats for Ada and --loge", err: "" })
})

it("main runs the command line, even if it is called in a function or after an await", async () => {
  for (const program of ["theatre", "late"]) expect(await run(program)).toMatchObject({ code: 0, out: usage })
})

it("the commands work if the main module only imports the one that calls main", async () => {
  expect(await run("launcher", "--version")).toMatchObject({ code: 0, out: `synod v${release}` })
  expect(await run("launcher", "serve", "--help")).toMatchObject({ code: 0, out: expect.stringContaining("--members") })
})

it("main names each option that it does not know, and goes on", async () => {
  const { code, err } = await run("misspelled", "--version")
  expect(code).toBe(0)
  expect(err).toMatch(/^main: there is no option "title".*no option "service".*Did you mean "services"\?$/s)
})
