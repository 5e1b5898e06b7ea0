/** The manifest docs/kubernetes.yaml. Its pods are started on this machine as Kubernetes would start them. */
import { readFileSync } from "node:fs"
import { expect, it } from "vitest"
import { nodeVariables } from "../../src/internal/program.ts"
import { Result, Schema } from "effect"
import * as Yaml from "effect/encoding/Yaml"
import { variableOf } from "../../src/serve/settings/load.ts"
import { settings } from "../../src/serve/settings/settings.ts"
import { Container, Machine } from "./Machine.ts"

const HeadlessService = Schema.Struct({
  kind: Schema.Literal("Service"),
  metadata: Schema.Struct({ name: Schema.String }),
  spec: Schema.Struct({ clusterIP: Schema.Literal("None"), publishNotReadyAddresses: Schema.Boolean }),
})

const StatefulSet = Schema.Struct({
  kind: Schema.Literal("StatefulSet"),
  metadata: Schema.Struct({ name: Schema.String }),
  spec: Schema.Struct({
    serviceName: Schema.String,
    replicas: Schema.Int,
    podManagementPolicy: Schema.String,
    template: Schema.Struct({ spec: Schema.Struct({ containers: Schema.Tuple([Container]) }) }),
  }),
})

const manifest = readFileSync(new URL("../../docs/kubernetes.yaml", import.meta.url), "utf8")

/** The objects of the manifest, with some texts replaced. */
const objectsWith = (changes: ReadonlyArray<readonly [from: string | RegExp, to: string]>) =>
  changes.reduce((text, [from, to]) => text.replaceAll(from, to), manifest)
    .split(/^---$/m).map((text) => Result.getOrThrow(Yaml.parse(text)))

const find = <A>(schema: Schema.Codec<A, unknown>, objects: ReadonlyArray<unknown>): A =>
  Schema.decodeUnknownSync(schema)(objects.find(Schema.is(Schema.toEncoded(schema))))

it("pods start together and find each other before they are ready", () => {
  const objects = objectsWith([])
  const { metadata, spec } = find(HeadlessService, objects)
  expect(spec.publishNotReadyAddresses).toBe(true)
  const { metadata: { name }, spec: { podManagementPolicy, replicas, serviceName, template } } = find(
    StatefulSet,
    objects,
  )
  expect({ podManagementPolicy, serviceName }).toEqual({ podManagementPolicy: "Parallel", serviceName: metadata.name })
  const [{ env }] = template.spec.containers
  const pods = Array.from({ length: replicas }, (_, ordinal) => `${name}-${ordinal}`)
  expect(env.find(({ name }) => name === variableOf("members"))?.value).toBe(
    pods.map((pod) => `${pod}=${pod}.${serviceName}:7100:7200`).join(", "),
  )
  expect(Object.keys(settings).map(variableOf)).toEqual(
    // `SYNOD_NODES` is for the commands that are clients.
    expect.arrayContaining(env.map(({ name }) => name).filter((name) => /^SYNOD_(?!NODES$)/.test(name))),
  )
})

it("a pod gets all the memory that it may use, and its heap has three quarters of that", () => {
  const [{ env, resources: { limits, requests } }] = find(StatefulSet, objectsWith([])).spec.template.spec.containers
  expect(requests.memory).toBe(limits.memory)
  const { DENO_V8_FLAGS } = nodeVariables({ DENO_V8_FLAGS: `--max-old-space-size=${0.75 * limits.memory / 2 ** 20}` })
  expect(env).toContainEqual({ name: "DENO_V8_FLAGS", value: DENO_V8_FLAGS })
})

it("pods become ready together on the first start, and later one by one, also with an empty volume or a new name", async () => {
  const machine = await Machine.make()
  const containerWith = (emptyVolume: "new" | "replaced") =>
    find(StatefulSet, objectsWith([["value: new", `value: ${emptyVolume}`]])).spec.template.spec.containers[0]
  const start = async (pod: string, emptyVolume: "new" | "replaced") => {
    const running = machine.start(pod, containerWith(emptyVolume))
    await running.printed(/serves clients at/)
    return running
  }
  const { livenessProbe, readinessProbe, startupProbe } = containerWith("new")
  const getsReady = async (pod: string) => {
    while (await machine.probe(pod, readinessProbe) !== 200);
  }

  const first = await start("synod-0", "new")
  expect(await machine.probe("synod-0", startupProbe)).toBe(200)
  expect(await machine.probe("synod-0", livenessProbe)).toBe(200)
  // Pods that start one by one would wait here for ever.
  expect(await machine.probe("synod-0", readinessProbe)).toBe(503)
  await Promise.all([start("synod-1", "new"), start("synod-2", "new")])
  await Promise.all(["synod-0", "synod-1", "synod-2"].map(getsReady))
  expect(await first.stop("SIGTERM")).toBe(130)
  const second = await start("synod-0", "replaced")
  await getsReady("synod-0")

  expect(await second.stop("SIGTERM")).toBe(130)
  machine.loseVolume("synod-0")
  await (await start("synod-0", "replaced")).printed(/it votes again/)
  await getsReady("synod-0")

  const fourth = start("synod-3", "replaced")
  const add = "synod members add synod-3=synod-3.synod:7100:7200"
  expect(await machine.exec("synod-0", containerWith("replaced"), add)).toMatchObject({ code: 0 })
  await fourth
  await getsReady("synod-3")
})
