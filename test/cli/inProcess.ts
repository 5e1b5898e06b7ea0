/** The command line within this process. It spares a test the start of a program where the process does not matter. */
import * as NodeChildProcessSpawner from "@effect/platform-node-shared/NodeChildProcessSpawner"
import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import * as NodePath from "@effect/platform-node-shared/NodePath"
import * as NodeTerminal from "@effect/platform-node-shared/NodeTerminal"
import { Effect, Layer, Runtime, Stdio } from "effect"
import { TestConsole } from "effect/testing"
import { stripVTControlCharacters } from "node:util"
import { run } from "../../src/cli/command.ts"
import { Extensions } from "../../src/cli/Extensions.ts"
import type { Output } from "./program.ts"

/** What the command line needs. Its output goes to Effect's test console. */
export const platform = Layer.mergeAll(
  Layer.provideMerge(NodeChildProcessSpawner.layer, Layer.mergeAll(NodeFileSystem.layer, NodePath.layer)),
  NodeTerminal.layer,
  Stdio.layerTest({}),
  TestConsole.layer,
)

const textOf = (lines: ReadonlyArray<unknown>): string => stripVTControlCharacters(lines.join("\n"))

/** Runs a command of a program with these services to its end. */
export const commandWith = (services: Extensions["services"]) => (...args: ReadonlyArray<string>): Promise<Output> =>
  Effect.gen(function* () {
    const exit = yield* Effect.exit(Effect.provideService(run(args), Extensions, { services, subjects: [] }))
    const code = yield* Effect.callback<number>((resume) =>
      Runtime.defaultTeardown(exit, (code) => resume(Effect.succeed(code)))
    )
    return {
      code,
      out: textOf(yield* TestConsole.logLines).trimEnd(),
      err: textOf(yield* TestConsole.errorLines).trim(),
    }
  }).pipe(Effect.provide(platform), Effect.runPromise)

/** Runs a command to its end. */
export const command = commandWith([])
