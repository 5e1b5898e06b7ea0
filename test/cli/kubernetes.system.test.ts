/** The manifest docs/kubernetes.yaml. Its pods are started on this machine as Kubernetes would start them. */
import { spawn } from "node:child_process"
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import process from "node:process"
import { expect, it } from "vitest"
import { Result, Schema } from "effect"
import * as Yaml from "effect/encoding/Yaml"
import { variableOf } from "../../src/serve/settings/load.ts"
import { settings } from "../../src/serve/settings/settings.ts"
import { Amount } from "../../src/serve/settings/units.ts"
import { follow, freePorts, temporaryDirectory } from "./program.ts"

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

const Memory = Schema.Struct({ memory: Amount })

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
    template: Schema.Struct({
      spec: Schema.Struct({
        containers: Schema.Tuple([Schema.Struct({
          command: Schema.Array(Schema.String),
          args: Schema.Array(Schema.String),
          env: Schema.Array(Variable),
          resources: Schema.Struct({ requests: Memory, limits: Memory }),
          startupProbe: Probe,
          livenessProbe: Probe,
          readinessProbe: Probe,
        })]),
      }),
    }),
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
    expect.arrayContaining(env.map(({ name }) => name).filter((name) => name.startsWith("SYNOD_"))),
  )
})

it("a pod gets all the memory that it may use, and its heap has three quarters of that", () => {
  const [{ env, resources: { limits, requests } }] = find(StatefulSet, objectsWith([])).spec.template.spec.containers
  expect(requests.memory).toBe(limits.memory)
  expect(env).toContainEqual({ name: "DENO_V8_FLAGS", value: `--max-old-space-size=${0.75 * limits.memory / 2 ** 20}` })
})

it("pods become ready together on the first start, and later one by one, even with an empty volume", async () => {
  const directory = temporaryDirectory()
  mkdirSync(`${directory}/bin`)
  const main = new URL("../../src/cli/main.ts", import.meta.url).pathname
  const synod = `#!/bin/sh\nexec "${process.execPath}" run -A "${main}" "$@"\n`
  writeFileSync(`${directory}/bin/synod`, synod, { mode: 0o755 })
  const port = freePorts()
  const addressOf = (ordinal: number) => `http://127.0.0.1:${port + 100 + ordinal}`
  const hosts = [0, 1, 2].map((ordinal) =>
    [`synod-${ordinal}.synod:7100:7200`, `127.0.0.1:${port + ordinal}:${port + 100 + ordinal}`] as const
  )

  const start = async (ordinal: number, emptyVolume: "new" | "replaced") => {
    const name = `synod-${ordinal}`
    const objects = objectsWith([...hosts, ["0.0.0.0", "127.0.0.1"], ["/data", `${directory}/${name}`]])
    const [{ args, command, env }] = find(StatefulSet, objects).spec.template.spec.containers
    const values = env.map(({ name: variable, value, valueFrom = {} }) =>
      [variable, value ?? ("fieldRef" in valueFrom ? name : "correct horse battery staple")] as const
    )
    const [program = "", ...first] = command
    const pod = follow(
      spawn(program, [...first, ...args], {
        env: {
          PATH: `${directory}/bin:${process.env["PATH"]}`,
          ...Object.fromEntries(values),
          EMPTY_VOLUME: emptyVolume,
        },
        stdio: ["ignore", "pipe", "pipe"],
      }),
    )
    await pod.printed(/serves clients at/)
    return pod
  }
  const [{ livenessProbe, readinessProbe, startupProbe }] =
    find(StatefulSet, objectsWith([])).spec.template.spec.containers
  const probe = async (ordinal: number, { httpGet: { path } }: typeof Probe.Type) => {
    const { body, status } = await fetch(addressOf(ordinal) + path)
    await body?.cancel()
    return status
  }
  const getsReady = async (ordinal: number) => {
    while (await probe(ordinal, readinessProbe) !== 200);
  }

  const first = await start(0, "new")
  expect(await probe(0, startupProbe)).toBe(200)
  expect(await probe(0, livenessProbe)).toBe(200)
  // Pods that start one by one would wait here for ever.
  expect(await probe(0, readinessProbe)).toBe(503)
  await Promise.all([start(1, "new"), start(2, "new")])
  await Promise.all([0, 1, 2].map(getsReady))
  expect(await first.stop("SIGTERM")).toBe(130)
  const second = await start(0, "replaced")
  await getsReady(0)

  expect(await second.stop("SIGTERM")).toBe(130)
  rmSync(`${directory}/synod-0`, { recursive: true })
  await (await start(0, "replaced")).printed(/it votes again/)
  await getsReady(0)
})
