/** Runs the pods of docs/kubernetes.yaml as processes on this machine, from the image that `synod init` describes. */
import { spawn } from "node:child_process"
import { mkdirSync, readFileSync, rmSync } from "node:fs"
import { dirname } from "node:path"
import process from "node:process"
import { expect } from "vitest"
import { Schema } from "effect"
import { Amount } from "../../src/serve/settings/units.ts"
import { execute, follow, freePorts, type Output, type Running, synod, temporaryDirectory } from "../cli/program.ts"

/** A variable in the environment of a pod. */
const Variable = Schema.Struct({
  name: Schema.String,
  value: Schema.optionalKey(Schema.String),
  valueFrom: Schema.optionalKey(Schema.Union([
    Schema.Struct({ fieldRef: Schema.Struct({ fieldPath: Schema.Literal("metadata.name") }) }),
    Schema.Struct({ secretKeyRef: Schema.Struct({ name: Schema.Literal("synod"), key: Schema.String }) }),
  ])),
})

const Probe = Schema.Struct({ httpGet: Schema.Struct({ path: Schema.String, port: Schema.Literal("clients") }) })

export const Container = Schema.Struct({
  command: Schema.Array(Schema.String),
  args: Schema.Array(Schema.String),
  env: Schema.Array(Variable),
  resources: Schema.Struct({
    requests: Schema.Struct({ cpu: Schema.String, memory: Amount }),
    limits: Schema.Struct({ memory: Amount }),
  }),
  startupProbe: Probe,
  livenessProbe: Probe,
  readinessProbe: Probe,
})
export type Container = typeof Container.Type

export class Machine {
  readonly #directory = temporaryDirectory()
  readonly #port = freePorts()

  /** Writes a project, and its command `synod` as its Dockerfile does. */
  static async make(): Promise<Machine> {
    const machine = new Machine()
    const directory = machine.#directory
    expect(await synod("init", `${directory}/project`)).toMatchObject({ code: 0 })
    const [, line = ""] = /^RUN (printf .*\n.*)/m.exec(readFileSync(`${directory}/project/Dockerfile`, "utf8")) ?? []
    mkdirSync(`${directory}/bin`)
    expect(await execute("sh", ["-c", line.replaceAll(/\/usr\/local|\/srv\/synod/g, directory)])).toMatchObject({
      code: 0,
    })
    return machine
  }

  /** Replaces the addresses and paths of pods with those of this machine. */
  #local(pod: string, text: string): string {
    return text
      .replaceAll(/synod(-p1)?-(\d)\.synod\1(:7100)?:7200/g, (_, partition, ordinal, peers) => {
        const port = this.#port + Number(ordinal) + (partition === undefined ? 0 : 5)
        return peers === undefined ? `127.0.0.1:${port + 100}` : `127.0.0.1:${port}:${port + 100}`
      })
      .replace("0.0.0.0", "127.0.0.1")
      .replace("/data", `${this.#directory}/${pod}`)
  }

  #optionsOf(pod: string, { env }: Container) {
    const variables = env.map(({ name, value, valueFrom = {} }) =>
      [name, this.#local(pod, value ?? ("fieldRef" in valueFrom ? pod : `correct horse ${name}`))] as const
    )
    const PATH = `${this.#directory}/bin:${dirname(process.execPath)}:${process.env["PATH"]}`
    return { cwd: `${this.#directory}/project`, env: { ...process.env, PATH, ...Object.fromEntries(variables) } }
  }

  start(pod: string, container: Container): Running {
    const [program = "", ...args] = [...container.command, ...container.args]
    return follow(spawn(program, args, { ...this.#optionsOf(pod, container), stdio: ["ignore", "pipe", "pipe"] }))
  }

  /** Runs a command line in a pod, as `kubectl exec` does. */
  exec(pod: string, container: Container, line: string): Promise<Output> {
    return execute("sh", ["-c", this.#local(pod, line)], this.#optionsOf(pod, container))
  }

  /** The status with which a pod answers a probe; 0 if it does not listen. */
  async probe(pod: string, { httpGet: { path } }: typeof Probe.Type): Promise<number> {
    const response = await fetch(`http://${this.#local(pod, `${pod}.${pod.slice(0, -2)}:7200`)}${path}`).catch(() =>
      undefined
    )
    await response?.body?.cancel()
    return response?.status ?? 0
  }

  loseVolume(pod: string): void {
    rmSync(`${this.#directory}/${pod}`, { recursive: true })
  }
}
