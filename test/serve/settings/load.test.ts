/** The sources of a node's settings, and the errors for wrong ones. */
import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import { describe, expect, it } from "@effect/vitest"
import { Duration, Effect, FileSystem, Option, Redacted } from "effect"
import { flagOf, load, type Sources } from "../../../src/serve/settings/load.ts"

const flags = { node: "a", members: "a=10.0.0.1:7100:7200, b=[::1]:7101:7201", secret: "s3cret", directory: "/data" }

const read = (sources: Partial<Sources>) =>
  Effect.provide(load({ flags, environment: {}, ...sources }), NodeFileSystem.layer)

/** A settings file that is removed after the test. */
const inFile = Effect.fnUntraced(function* (text: string | Uint8Array) {
  const files = yield* FileSystem.FileSystem
  const file = yield* files.makeTempFileScoped({ suffix: ".toml" })
  yield* files.writeFile(file, typeof text === "string" ? new TextEncoder().encode(text) : text)
  return file
}, Effect.provide(NodeFileSystem.layer))

const problem = (sources: Partial<Sources>) => Effect.map(Effect.flip(read(sources)), ({ message }) => message)

describe("the settings of a node", () => {
  it.effect("have the given values, and defaults for the rest", () =>
    Effect.gen(function* () {
      const settings = yield* read({})
      expect(settings.node).toBe("a")
      expect(settings.members).toEqual([
        { id: "a", host: "10.0.0.1", peerPort: 7100, clientPort: 7200 },
        { id: "b", host: "[::1]", peerPort: 7101, clientPort: 7201 },
      ])
      expect(Redacted.value(settings.secret)).toBe("s3cret")
      expect(settings.disk).toBe("existing")
      expect(Duration.toMillis(settings.electionTimeoutMin)).toBe(500)
      expect(settings.token).toEqual(Option.none())
    }))

  it.effect("take durations with short units", () =>
    Effect.gen(function* () {
      const given = { "1500ms": 1500, "2s": 2000, "2.5 s": 2500, "3m": 180_000, "1h": 3_600_000, "2d": 172_800_000 }
      for (const [text, ms] of Object.entries(given)) {
        const { electionTimeoutMax } = yield* read({ flags: { ...flags, electionTimeoutMax: text } })
        expect(Duration.toMillis(electionTimeoutMax)).toBe(ms)
      }
      for (const heartbeat of ["0s", "-1s", "s", "1M", "1m30s", "1 constructor"]) {
        expect(yield* problem({ flags: { ...flags, heartbeat } })).toContain(`"${heartbeat}" is not a duration`)
      }
    }))

  it.effect("keep the quota of earlier releases under PBFT, whose nodes must agree on it during an upgrade", () =>
    Effect.gen(function* () {
      const given = [{}, { privateKey: "a.key" }, { privateKey: "a.key", quota: "1Gi" }]
      const all = yield* Effect.forEach(given, (more) => read({ flags: Object.assign({}, flags, more) }))
      expect(all.map(({ quota }) => quota / 2 ** 20)).toEqual([8192, 512, 1024])
    }))

  it.effect("come from flags, then the environment, then a file", () =>
    Effect.gen(function* () {
      const file = yield* inFile(`cluster = "of the file"\nlisten = "of the file"\nheartbeat = "30 millis"\n`)
      const environment = { SYNOD_CLUSTER: "of the environment", SYNOD_LISTEN: "of the environment" }
      const settings = yield* read({ flags: { ...flags, cluster: "of a flag" }, environment, file })
      expect(settings.cluster).toBe("of a flag")
      expect(settings.listen).toBe("of the environment")
      expect(Duration.toMillis(settings.heartbeat)).toBe(30)
    }))

  it.effect.each(["::1", "[::1]"])("take %s as the IPv6 address to listen on", (listen) =>
    Effect.gen(function* () {
      expect((yield* read({ flags: { ...flags, listen } })).listen).toBe("::1")
    }))

  it.effect.each(
    [
      [{ members: "a=fd00::1:7100:7200" }, "put an IPv6 address in brackets, and its ports after them"],
      [{ members: "a=[fd00::1:7100:7200]" }, "put an IPv6 address in brackets, and its ports after them"],
      [{ join: "10.0.0.1:7200,::1:7200" }, "put an IPv6 address in brackets, and its ports after them"],
      [{ listen: "[::1" }, "put brackets around a whole IPv6 address"],
      [{ listen: "[::1]:7100" }, "has a port: give only the host"],
      [{ listen: "0.0.0.0:7100" }, "has a port: give only the host"],
    ] as const,
  )("the error says where brackets and ports belong: %j", ([given, cure]) =>
    Effect.gen(function* () {
      expect(yield* problem({ flags: { ...flags, ...given } })).toContain(cure)
    }))

  it.effect("the error names a missing one, and every way to set it", () =>
    Effect.gen(function* () {
      const { secret: _, ...rest } = flags
      const message = yield* problem({ flags: rest })
      expect(message).toContain(`"secret" is not set: the secret`)
      expect(message).toContain(`(setting "secret": --secret, SYNOD_SECRET, or "secret" in the file)`)
    }))

  it.effect.each(["secret", "token", "operatorToken", "cluster", "directory"])(
    "an empty %s is refused, since a variable may be missing",
    (name) =>
      Effect.gen(function* () {
        expect(yield* problem({ flags: { ...flags, [name]: "" } })).toContain(
          `"${name}" is empty: set it, or remove the line (setting "${name}": --${flagOf(name)}`,
        )
      }),
  )

  it.effect.each(["[]", `["one"]`, `{ value = "one" }`])(
    "a file with the token %s is refused",
    (value) =>
      Effect.gen(function* () {
        expect(yield* problem({ file: yield* inFile(`token = ${value}`) })).toContain(
          `"token" must have a single value: write it as one text, in quotes`,
        )
      }),
  )

  it.effect.each<readonly [{ readonly [name: string]: string }, string]>([
    [{ members: "a=10.0.0.1" }, `"a=10.0.0.1" is not NAME=HOST:PEER-PORT:CLIENT-PORT (setting "members"`],
    [{ members: "a b=h:1:2" }, `a node id: 1 to 64 letters, digits, '.', '_' or '-' (setting "members"`],
    [{ members: "a=h:1:70000" }, `between 0 and 65535 (setting "members"`],
    [{ disk: "floppy" }, `(setting "disk"`],
    [
      { heartbeat: "100" },
      `"100" is not a duration; write a number above 0 and a unit (ms, s, m, h or d), such as 500ms`,
    ],
    [{ heartbeat: "0 seconds" }, `"0 seconds" is not a duration; write a number above 0`],
    [{ lease: "-1 seconds" }, `"-1 seconds" is not a duration; write a number above 0`],
    [{ snapshotBytes: "-5" }, `above 0, such as 1000000 or 512Mi (setting "snapshotBytes"`],
    [
      { electionTimeoutMin: "soon" },
      `(setting "electionTimeoutMin": --election-timeout-min, SYNOD_ELECTION_TIMEOUT_MIN`,
    ],
  ])("%o is refused", ([wrong, words]) =>
    Effect.gen(function* () {
      expect(yield* problem({ flags: { ...flags, ...wrong } })).toContain(words)
    }))

  it.effect.each(["node = a", "directory = /data", "heartbeat = 100 millis", `node "a"`, "node = ", `node = "a`])(
    "a file that is not TOML is refused, with the file, the line and the cure: %s",
    (wrong) =>
      Effect.gen(function* () {
        const file = yield* inFile(`cluster = "payments"\n${wrong}\n`)
        expect(yield* problem({ file })).toBe(
          `the settings file ${file}: line 2 is not TOML: write one setting per line, with text in quotes, such as node = "a"`,
        )
      }),
  )

  it.effect.each([
    "secret = hunter2",
    `secret "hunter2"`,
    `secret: "hunter2"`,
    `secret = "hunter2`,
    `secret = "hunter2" "hunter2"`,
    `secret = "hunter2\\hunter2"`,
    `secret = ["hunter2"]`,
    `secret = { hunter2 = "hunter2" }`,
    "secret = “hunter2”",
    "secret=hunter2=",
    "hunter2",
    "hunter2=",
    "[hunter2",
    "[hunter2]",
    `hunter2 = "hunter2"`,
    `cluster = "hunter2"`,
  ])("the error for a mistyped line has its number, and never its text: %s", (wrong) =>
    Effect.gen(function* () {
      const message = yield* problem({ file: yield* inFile(`cluster = "payments"\n${wrong}\n`) })
      expect(message).toContain("line 2")
      expect(message).not.toContain("hunter2")
    }))

  it.effect("can come from a file in UTF-16, or with the line breaks of old Macs", () =>
    Effect.gen(function* () {
      const text = `# Zürich\rcluster = "Zürich"\rlisten = "::1"\r`
      const units = Uint16Array.from(`\uFEFF${text}`, (unit) => unit.charCodeAt(0))
      const settings = yield* read({ file: yield* inFile(new Uint8Array(units.buffer)) })
      expect(settings).toMatchObject({ cluster: "Zürich", listen: "::1" })
    }))

  it.effect("text in another encoding is refused, except in a comment", () =>
    Effect.gen(function* () {
      const inLatin1 = (text: string) => inFile(Uint8Array.from(text, (character) => character.charCodeAt(0)))
      expect(yield* read({ file: yield* inLatin1(`# Zürich\ncluster = "payments"\n`) })).toMatchObject({
        cluster: "payments",
      })
      const cause = "line 2 is not in UTF-8 but in another encoding, perhaps Windows-1252: save the file as UTF-8"
      expect(yield* problem({ file: yield* inLatin1(`listen = "::1"\ncluster = "Zürich"\n`) })).toContain(cause)
      expect(yield* problem({ file: yield* inLatin1(`listen = "::1"\nZürich\n`) })).toContain(cause)
    }))

  it.effect.each<readonly [string, string]>([
    [`cluster\u00A0= "payments"`, "line 2 has a no-break space (U+00A0)"],
    [`cluster = \u00A0"payments"`, "line 2 has a no-break space (U+00A0)"],
    [`\u200Bcluster = "payments"`, "line 2 has a zero-width space (U+200B)"],
    [`cluster = “payments”`, `line 2 has a curly quote (“): type a straight one (")`],
    [`listen = "::2"`, "line 2 repeats a setting of an earlier line: remove one of the two"],
  ])("the error names an invisible character in a line: %s", ([line, words]) =>
    Effect.gen(function* () {
      expect(yield* problem({ file: yield* inFile(`listen = "::1"\n${line}\n`) })).toContain(words)
    }))

  it.effect.each<readonly [{ readonly [name: string]: string }, string]>([
    [{ heartbeat: "100\u00ADmillis" }, "it contains a soft hyphen (U+00AD): type it again without that character"],
    [{ node: "a\u200B" }, "it contains a zero-width space (U+200B): type it again without that character"],
    [{ disk: "existing\r" }, "it contains a carriage return (U+000D): type it again without that character"],
  ])("the error names an invisible character in a value: %o", ([wrong, words]) =>
    Effect.gen(function* () {
      expect(yield* problem({ flags: { ...flags, ...wrong } })).toContain(words)
    }))

  it.effect("a variable with a byte-order mark in its name is refused, since a token would be missing", () =>
    Effect.gen(function* () {
      expect(yield* problem({ environment: { "\uFEFFSYNOD_TOKEN": "sesame" } })).toContain(
        `the environment has SYNOD_TOKEN with a byte-order mark (U+FEFF) in its name: remove that character from the file that sets it`,
      )
    }))

  it.effect("a missing file and an unknown setting are refused", () =>
    Effect.gen(function* () {
      expect(yield* problem({ file: "/nowhere/synod.toml" })).toBe(
        "the settings file /nowhere/synod.toml: there is no such file or directory",
      )
      expect(yield* problem({ file: yield* inFile("\nnodes = 3") })).toContain(
        "line 2 is not a setting; the settings are node, members,",
      )
    }))

  it.effect("do not reveal their secret when they are printed", () =>
    Effect.gen(function* () {
      expect(JSON.stringify(yield* read({}))).not.toContain("s3cret")
    }))
})
