/** The flags that `synod start` keeps beside the disks. */
import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import { expect, it } from "@effect/vitest"
import { Effect, Path } from "effect"
import { writeFileSync } from "node:fs"
import { keepOrCheck } from "../../src/cli/start.ts"
import { temporaryDirectory } from "./program.ts"

it.effect("a cluster with keys is refused other flags, even if their nodes all have disks", () =>
  Effect.gen(function* () {
    const [directory, first] = [temporaryDirectory(), { protocol: "pbft", nodes: 4 }]
    yield* keepOrCheck(directory, first, [false, false, false, false])
    writeFileSync(`${directory}/keys.json`, "")
    yield* keepOrCheck(directory, first, [true, true, true, true])
    const other = keepOrCheck(directory, { protocol: "multi-paxos", nodes: 3 }, [true, true, true])
    expect((yield* Effect.flip(other)).message).toContain("--protocol pbft --nodes 4: start it with those flags. For a")
  }).pipe(Effect.provide([NodeFileSystem.layer, Path.layer])))
