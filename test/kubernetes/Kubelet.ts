/** Stands in for the kubelet: it runs the pods that the API server lists, and reports whether they are ready. */
import { expect } from "vitest"
import { Schema } from "effect"
import type { Running } from "../cli/program.ts"
import type { Shell } from "./ControlPlane.ts"
import { Container, type Machine } from "./Machine.ts"

const Pods = Schema.fromJsonString(Schema.Struct({
  items: Schema.Array(Schema.Struct({
    metadata: Schema.Struct({ name: Schema.String, uid: Schema.String }),
    spec: Schema.Struct({ containers: Schema.Tuple([Container]) }),
  })),
}))

interface Pod {
  readonly uid: string
  readonly container: Container
  process?: Running
  isReady?: boolean
}

export class Kubelet {
  readonly pods = new Map<string, Pod>()
  /** The pods that may not run. */
  readonly broken = new Set<string>()
  /** The fewest pods that were ready after any round. */
  fewestReady = Infinity
  readonly #shell: Shell
  readonly #machine: Machine

  constructor(shell: Shell, machine: Machine) {
    this.#shell = shell
    this.#machine = machine
  }

  /** Does one round of its work, and returns the pods that are ready. */
  async sync(): Promise<ReadonlyArray<string>> {
    const { items } = Schema.decodeUnknownSync(Pods)((await this.#shell("kubectl get pods -o json")).out)
    for (const [name, { process, uid }] of this.pods) {
      if (items.some(({ metadata }) => metadata.uid === uid)) continue
      await process?.stop("SIGTERM")
      this.pods.delete(name)
    }
    for (const { metadata: { name, uid }, spec: { containers: [container] } } of items) {
      const pod = this.pods.get(name) ?? { uid, container }
      this.pods.set(name, pod)
      await this.#run(name, pod)
    }
    const ready = [...this.pods].flatMap(([name, { isReady }]) => isReady ? [name] : []).toSorted()
    this.fewestReady = Math.min(this.fewestReady, ready.length)
    return ready
  }

  async #run(name: string, pod: Pod): Promise<void> {
    if (this.broken.has(name)) {
      await pod.process?.stop("SIGKILL")
      delete pod.process
    } else pod.process ??= this.#machine.start(name, pod.container)
    const isReady = await this.#machine.probe(name, pod.container.readinessProbe) === 200
    if (isReady === pod.isReady) return
    pod.isReady = isReady
    const status = { phase: "Running", conditions: [{ type: "Ready", status: isReady ? "True" : "False" }] }
    const patch = JSON.stringify({ metadata: { uid: pod.uid }, status })
    const { err } = await this.#shell(`kubectl patch pod ${name} --subresource status --type merge -p '${patch}'`)
    // The controller may have deleted the pod meanwhile.
    expect(err).toMatch(/^$|not found|uid/i)
  }
}
