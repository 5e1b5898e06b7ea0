/**
 * Installs Synod for a server: `deno run -A install.js DIRECTORY`. The directory gets the source, the command `synod`, and the
 * packages that a node needs, in the versions of `deno.lock`.
 *
 * `deno install --global` would ignore the lock, and bring the test tools too.
 */
import { spawnSync } from "node:child_process"
import { cpSync, existsSync, readFileSync, writeFileSync } from "node:fs"
import { join, resolve } from "node:path"
import process from "node:process"

const fail = (problem) => {
  console.error(`cannot install Synod: ${problem}`)
  process.exit(1)
}

const [given, ...more] = process.argv.slice(2)
if (!given || given.startsWith("-") || more.length > 0) fail("name one directory, such as /usr/local/lib/synod-1")
const [source, target] = [import.meta.dirname, resolve(given)]
// A node loads some modules only when it needs them, so its files must stay as they are.
if (existsSync(join(target, "synod"))) {
  fail(`${target} holds an installation, which a node may be running; choose another directory`)
}
if (existsSync(join(target, "package.json"))) {
  fail(`${target} holds other files; remove it, or choose another directory`)
}

const read = (directory, name) => JSON.parse(readFileSync(join(directory, name), "utf8"))
const write = (name, value) => writeFileSync(join(target, name), `${JSON.stringify(value, null, 2)}\n`)

for (const path of ["src", "examples/starter", "deno.lock"]) {
  cpSync(join(source, path), join(target, path), { recursive: true })
}
const { devDependencies: _, scripts: __, ...manifest } = read(source, "package.json")
const { imports, tasks: ___, ...config } = read(source, "deno.json")
const needed = { ...manifest.dependencies, ...manifest.optionalDependencies, ...manifest.peerDependencies }
write("package.json", manifest)
write("deno.json", {
  ...config,
  nodeModulesDir: "manual",
  imports: Object.fromEntries(Object.entries(imports).filter(([name]) => name in needed)),
})

const { status } = spawnSync(process.execPath, ["install", "--quiet"], { cwd: target, stdio: "inherit" })
if (status !== 0) fail(`its packages could not be installed (see above); remove ${target}, and try again`)

// Deno has dropped the test tools from the lock, which is why it could not be told to leave the lock alone.
const packagesIn = (directory) => Object.values(read(directory, "deno.lock").npm).map(({ integrity }) => integrity)
if (!new Set(packagesIn(target)).isSubsetOf(new Set(packagesIn(source)))) {
  fail(`deno.lock is out of date; run "deno install" in ${source}, remove ${target}, and try again`)
}

const quoted = (word) => `'${word.replaceAll("'", `'\\''`)}'`
const command = [process.execPath, "run", "-A", "--config", join(target, "deno.json"), join(target, "src/cli/main.ts")]
writeFileSync(join(target, "synod"), `#!/bin/sh\nexec ${command.map(quoted).join(" ")} "$@"\n`, { mode: 0o755 })
console.log(`Installed Synod ${manifest.version}. Its command is ${join(target, "synod")}`)
