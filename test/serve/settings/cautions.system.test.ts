/** The warnings of a node at each start. */
import { writeFileSync } from "node:fs"
import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import { expect, it } from "@effect/vitest"
import { Effect, FileSystem, Option } from "effect"
import { load, selfOf } from "../../../src/serve/settings/load.ts"
import { cautionsOf } from "../../../src/serve/settings/settings.ts"
import { run, temporaryDirectory } from "../../cli/program.ts"
import { blocksOf } from "../../manual/page.ts"

const flags = { node: "a", members: "a=127.0.0.1:0:7200", secret: "x".repeat(32), directory: "/data" }

const cautions = (changed: { readonly [name: string]: string }) =>
  Effect.gen(function* () {
    const settings = yield* load({ flags: { ...flags, ...changed }, environment: {} })
    return cautionsOf(settings, yield* selfOf(settings))
  }).pipe(Effect.provide(NodeFileSystem.layer))

it.effect.each(["127.0.0.1", "127.1.2.3", "::1", "localhost"])(
  "a node that only this machine can reach, at %s, needs no token",
  (listen) =>
    Effect.gen(function* () {
      expect(yield* cautions({ listen })).toEqual([])
    }),
)

it.effect.each(["0.0.0.0", "::", "10.0.0.1", "a.example"])(
  "a node that others can reach, at %s, warns that it has no token, and shows the line to add",
  (listen) =>
    Effect.gen(function* () {
      expect(yield* cautions({ listen })).toEqual([
        expect.stringMatching(
          `can reach port 7200 at ${listen} can read and change all data.* add this line .* token = "…"`,
        ),
      ])
      expect(yield* cautions({ listen, token: "sesame", operatorToken: "simsim" })).toEqual([])
    }),
)

it.effect("a node warns that the clients' token reaches all rows, unless it could not have an operator's", () =>
  Effect.gen(function* () {
    expect(yield* cautions({ token: "sesame" })).toEqual([
      expect.stringMatching(/change all rows.* operatorToken = "…"/),
    ])
    expect(yield* cautions({ token: "sesame", privateKey: "a.key", publicKeys: "keys.json" })).toEqual([])
  }))

it.effect("a node that also talks without TLS warns about it until the setting is removed", () =>
  Effect.gen(function* () {
    expect(yield* cautions({ tls: "optional" })).toEqual([expect.stringContaining(`the setting "tls" is optional`)])
  }))

it.effect.each<readonly [{ readonly [name: string]: string }, string]>([
  [{ secret: `${flags.secret}\n` }, `the setting "secret" contains a line break (U+000A)`],
  [{ secret: `${flags.secret}\r` }, `the setting "secret" contains a carriage return (U+000D)`],
  [{ secret: `"${flags.secret}"` }, `the setting "secret" is in quotes`],
  [{ secret: `${flags.secret} ` }, `the setting "secret" begins or ends with a space`],
  [{ members: "a=a.test\u200B:0:7200" }, `the setting "members" contains a zero-width space (U+200B)`],
  [{ cluster: "payments\u200B" }, `the setting "cluster" contains a zero-width space (U+200B)`],
  [{ directory: "/my\u00A0data" }, `the setting "directory" contains a no-break space (U+00A0)`],
])("%o causes a warning that does not show the value", ([changed, words]) =>
  Effect.gen(function* () {
    const [caution] = yield* cautions(changed)
    expect(caution).toContain(words)
    expect(caution).not.toContain(flags.secret)
  }))

it.effect("the example in the manual causes no warning, even with the settings for TLS", () =>
  Effect.gen(function* () {
    const block = (page: string, kind: string) => blocksOf(`docs/${page}`, kind)[0] ?? expect.unreachable(page)
    const file = yield* (yield* FileSystem.FileSystem).makeTempFileScoped()
    writeFileSync(file, `${block("operating.md", "toml")}\n${block("security.md#tls", "toml")}`)
    const secrets = Array.from(
      block("operating.md", "dotenv").matchAll(/^(SYNOD_\w+)=/gm),
      ([, name = ""]) => [name, "x".repeat(44)],
    )
    const settings = yield* load({ flags: {}, environment: Object.fromEntries(secrets), file })
    expect(settings).toMatchObject({ listen: "0.0.0.0", peerCertificateName: Option.some("{host}") })
    expect(cautionsOf(settings, yield* selfOf(settings))).toEqual([])
  }).pipe(Effect.provide(NodeFileSystem.layer)))

it("a node logs these warnings", async () => {
  const directory = `${temporaryDirectory()}/a`
  const node = run(["serve", "--disk", "new", "--listen", "0.0.0.0"], {
    SYNOD_NODE: "a",
    SYNOD_MEMBERS: "a=127.0.0.1:0:0",
    SYNOD_SECRET: flags.secret,
    SYNOD_DIRECTORY: directory,
  })
  await node.printed(/WARN.*this node serves clients without a token/)
  await node.printed(/serves clients at/)
})
