/** Passes its arguments on to `synod`, like `deno task` and `npx`. */
import { spawnSync } from "node:child_process"
import process from "node:process"
import { argumentsFor } from "../../src/internal/program.ts"

const [program = "", ...args] = process.argv.slice(2)
const { status } = spawnSync(process.execPath, [...argumentsFor(program), ...args], { stdio: "inherit" })
process.exitCode = status ?? 1
