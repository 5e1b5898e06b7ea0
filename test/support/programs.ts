/** The programs that system tests need besides Deno and Node. */
import { accessSync, constants } from "node:fs"
import { delimiter, resolve } from "node:path"
import process from "node:process"
import { beforeAll } from "vitest"

/** Each program, and the Debian package that has it. */
const packages = {
  bash: "bash",
  chromium: "chromium",
  curl: "curl",
  git: "git",
  nginx: "nginx",
  prlimit: "util-linux",
  promtool: "prometheus",
  ps: "procps",
  python3: "python3",
  script: "bsdutils",
  setpriv: "util-linux",
  strace: "strace",
}

type Program = keyof typeof packages
type Environment = Readonly<Record<string, string | undefined>>

const isExecutable = (path: string): boolean => {
  try {
    accessSync(path, constants.X_OK)
    return true
  } catch {
    return false
  }
}

/** Finds a program as a shell does. */
const find = (name: string, { PATH = "" }: Environment): string | undefined =>
  (name.includes("/") ? [name] : PATH.split(delimiter).map((directory) => resolve(directory, name))).find(isExecutable)

const missing = (program: Program, otherwise = ""): never => {
  throw new Error(
    `these tests need ${program}, which is not on the PATH: install it (on Debian: apt-get install ${
      packages[program]
    })${otherwise}`,
  )
}

/** The path of a program. Fails with how to install it. */
export const pathOf = (program: Program, environment: Environment = process.env): string =>
  find(program, environment) ?? missing(program)

/** Fails the tests of this file before they run, if one of these programs is missing. */
export const needs = (...programs: ReadonlyArray<Program>): void =>
  beforeAll(() => programs.forEach((program) => pathOf(program)))

/** The browser that the variable `CHROMIUM` names, or one on the PATH. */
export const browserPath = (environment: Environment = process.env): string => {
  const { CHROMIUM = "" } = environment
  const names = CHROMIUM === "" ? ["chromium", "chromium-browser", "google-chrome"] : [CHROMIUM]
  const [path] = names.flatMap((name) => find(name, environment) ?? [])
  if (path !== undefined) return path
  if (CHROMIUM === "") return missing("chromium", ", or set CHROMIUM to the path of Chromium or Chrome")
  throw new Error(`CHROMIUM is "${CHROMIUM}", which is not a program: set it to the path of Chromium or Chrome`)
}
