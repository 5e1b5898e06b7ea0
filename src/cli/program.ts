/**
 * The program `synod`, and programs like it that run services of their own.
 *
 * @module
 */
import process from "node:process"
import * as NodeChildProcessSpawner from "@effect/platform-node-shared/NodeChildProcessSpawner"
import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import * as NodePath from "@effect/platform-node-shared/NodePath"
import * as NodeRuntime from "@effect/platform-node-shared/NodeRuntime"
import * as NodeStdio from "@effect/platform-node-shared/NodeStdio"
import { Console, Effect, Layer } from "effect"
import type { StandIn } from "../actors/jobs/StandIn.ts"
import { lazy } from "../internal/lazy.ts"
import { logAs } from "../internal/logging.ts"
import { checkOptions, type Forms } from "../internal/options.ts"
import type * as Literal from "../protocols/log/LiteralProtocol.ts"
import type { AnyProtocol } from "../protocols/Protocol.ts"
import type { Invariant } from "../replicated/Invariant.ts"
import { inFlatMemory } from "../runtime/AsyncContext.ts"
import type { Application } from "../serve/Application.ts"
import { problemWithServices } from "../serve/listedServices.ts"
import type { Services } from "../serve/services.ts"
import type { Subject } from "../testing/campaign/mod.ts"
import type { Scenarios } from "../testing/stories/Program.ts"
import { flushOutput, logUnreported, skipTeardown } from "./command/exit.ts"
import * as Modules from "./command/modules.ts"
import * as ServeLine from "./command/ServeLine.ts"
import { loadIfDev } from "./dev/dotEnv.ts"
import { Extensions } from "./Extensions.ts"
import { problemWithArguments } from "./garbled.ts"
import * as Self from "./self.ts"

loadIfDev()

const allCommands = lazy<typeof import("./command.ts")>(() => import("./command.ts" satisfies string))

const run = Effect.fnUntraced(function* (args: ReadonlyArray<string>) {
  const line = ServeLine.read(args)
  return yield* line === undefined ? (yield* allCommands).run(args) : ServeLine.run(line)
})

const refuse = (problem: string) => Effect.flatMap(Modules.ending, ({ refuse }) => refuse(problem))

/** Whether the main module is among the callers of this function. */
const isCalledByMainModule = (): boolean => {
  const { stackTraceLimit } = Error
  Error.stackTraceLimit = Infinity
  const { stack = "" } = new Error()
  Error.stackTraceLimit = stackTraceLimit
  return stack.includes(`${Self.url()}:`)
}

/** Files, paths, standard streams and processes, by Node's modules, which Deno has too. */
const platform = Layer.provideMerge(
  NodeChildProcessSpawner.layer,
  Layer.mergeAll(NodeFileSystem.layer, NodePath.layer, NodeStdio.layer),
)

/** The options of a program. */
export interface Options extends Application {
  /**
   * Services for every node, besides the ready-made ones. They must be the same in the programs of all nodes. Default:
   * none.
   */
  readonly services?: Services
  /** Protocols besides the ready-made ones. Every command that takes the name of a protocol knows them. Default: none. */
  readonly protocols?: ReadonlyArray<AnyProtocol | Literal.LogProtocol>
  /** What `simulate` checks after every entry of the log. Default: none. */
  readonly invariants?: ReadonlyArray<Invariant>
  /**
   * Subjects for `simulate`, besides the services and the ready-made subjects. One of your own replaces another of the
   * same name. Default: none.
   */
  readonly subjects?: ReadonlyArray<Subject>
  /** What `check` runs in place of jobs. Make each with `Job.standIn`. Default: none. */
  readonly standIns?: ReadonlyArray<StandIn>
  /** Calls that lead the search of `check` to states which random calls would not reach, each with a name. Default: none. */
  readonly scenarios?: Scenarios
}

const forms: Forms<Options> = {
  services: "array",
  protocols: "any",
  invariants: "array",
  subjects: "array",
  standIns: "array",
  scenarios: "object",
  singletons: "any",
  routes: "any",
  openRoutes: "any",
}

/** A program without protocols loads none of their code. Anything but a list is left for `checkProtocols` to refuse. */
const protocolsOf = (listed: Options["protocols"]): Effect.Effect<ReadonlyArray<AnyProtocol>> =>
  listed === undefined
    ? Effect.succeed([])
    : Effect.map(Modules.protocol, ({ withClaims }) =>
      listed instanceof Array ? listed.map(withClaims<AnyProtocol>) : listed)

/** Returns what is wrong with the program's protocols, or else prints the warnings about them. */
const checkProtocols = Effect.fnUntraced(function* (args: ReadonlyArray<string>) {
  const { problemWithProtocols, warningsAbout } = yield* Modules.checkProtocols
  const [problem, { protocols = [] }] = [yield* problemWithProtocols, yield* Extensions]
  if (problem !== undefined) return problem
  for (const warning of warningsAbout(protocols, args)) yield* Console.error(`Warning: ${warning}.\n`)
})

/**
 * Runs the command line of this process like `synod`, with services of your own. The program has all commands and
 * settings of `synod`. Call this once, in the program's main module: `if (import.meta.main) main({ services })`. `synod
 * start` runs that module for each node.
 *
 * A module that another program or a test imports may call it too. It does nothing there, unless the first argument is
 * a command of `synod`.
 *
 * @example
 * ```ts
 * import type { ReplicatedService } from "@synod/synod"
 * import { main } from "@synod/synod/cli"
 *
 * declare const Theatre: ReplicatedService.Any
 *
 * if (import.meta.main) main({ services: [Theatre] })
 * ```
 */
export const main = (options: Options = {}): void => {
  if (isCalledByMainModule()) return start(options)
  const [first] = process.argv.slice(2)
  if (first !== undefined) {
    Effect.runPromise(Effect.map(allCommands, ({ isCommand }) => isCommand(first) && start(options)))
  }
}

const start = (options: Options): void => {
  const { invariants, openRoutes, protocols: listed, routes, services = [], singletons, subjects = [] } = options
  const ofChecks = { invariants, subjects, standIns: options.standIns, scenarios: options.scenarios }
  // Only warnings, because released programs may pass further fields, such as `protocol`.
  checkOptions("main", options, forms, "none")
  Self.stopAtHangup()
  skipTeardown()
  const args = process.argv.slice(2)
  const extensions = Effect.map(
    protocolsOf(listed),
    (protocols) => ({ services, protocols, ...ofChecks, singletons, routes, openRoutes, options }),
  )
  const ofProtocols = listed === undefined ? Effect.undefined : checkProtocols(args)
  ofProtocols.pipe(
    Effect.map((problem) => problem ?? problemWithServices(services) ?? problemWithArguments(args)),
    Effect.flatMap((problem) => problem === undefined ? run(args) : refuse(problem)),
    Effect.provideServiceEffect(Extensions, extensions),
    Effect.provide(platform),
    Effect.tapCause(logUnreported),
    Effect.tapCause(() => flushOutput),
    logAs("text"),
    inFlatMemory,
    NodeRuntime.runMain({ disableErrorReporting: true }),
  )
}
