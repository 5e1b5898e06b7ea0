/**
 * `deno task bench against COMMIT`: the working tree and a commit, side by side.
 *
 * @module
 */
import { Clock, Effect, type FileSystem, Path, type PlatformError, Schema, type Scope } from "effect"
import type { ProcessFailed, Spawner } from "../../src/internal/Process.ts"
import { platform } from "../harness/platform.ts"
import { progress } from "../harness/Progress.ts"
import type { Suite } from "../harness/Suite.ts"
import { temporaryDirectory } from "../harness/temporaryDirectory.ts"
import { measureActors, minutesOfActors, ofActors } from "./actors.ts"
import { copyCommit, copyTree, type NoCommit, type NotAClone, resolve, type UnknownCommit } from "./git.ts"
import { install, type Program } from "./Program.ts"
import { measureRound } from "./round.ts"
import { repeatRounds } from "./rounds.ts"
import { ofPuts, sectionOf, type Subject } from "./section.ts"
import * as SideCluster from "./SideCluster.ts"
import { inTurn, type Side, type Sides, together } from "./Sides.ts"

/** A side cannot be installed, or its cluster does not serve. */
export class DoesNotStart extends Schema.TaggedError<DoesNotStart>()("DoesNotStart", {
  side: Schema.Literals(["tree", "commit"]),
  hash: Schema.String,
  problem: Schema.String,
}) {
  override get message(): string {
    const [name, cure] = this.side === "tree"
      ? ["the working tree", "fix it until `deno task start` works"]
      : [`commit ${this.hash}`, "choose a commit that installs, and whose `synod` has the commands and flags below"]
    return `${name} does not start: ${cure}\n\n${this.problem.trim()}`
  }
}

/** Starts a cluster and reads from it once. That shows that the program works, and fills its caches. */
const tryOut = Effect.fnUntraced(function* (synod: Program, ports: ReadonlyArray<number>) {
  const cluster = yield* SideCluster.make(synod, ports)
  yield* Effect.forEach(SideCluster.members, cluster.serve)
  yield* cluster.put
  yield* cluster.get
}, Effect.scoped)

/**
 * Installs a commit of a clone beside a copy of its working tree, and returns the suite that compares them. The tree is
 * copied too, so that both sides have the same disk and equally fresh files. Both are removed when the scope closes.
 */
export const against: (clone: string, revision: string, measures?: "puts" | "actors") => Effect.Effect<
  Suite,
  NoCommit | NotAClone | UnknownCommit | DoesNotStart | ProcessFailed | PlatformError.PlatformError,
  Spawner | FileSystem.FileSystem | Path.Path | Scope.Scope
> = Effect.fnUntraced(function* (clone, revision, measures = "puts") {
  const beganMs = yield* Clock.currentTimeMillis
  const hash = yield* resolve(clone, revision)
  const parent = (yield* Path.Path).resolve(yield* temporaryDirectory)
  const orDoesNotStart = (side: Side) =>
    Effect.mapError(({ message }: Error) => new DoesNotStart({ side, hash, problem: message }))

  yield* progress(`installing ${hash} and a copy of the working tree`)
  yield* copyTree(clone, `${parent}/tree`)
  yield* copyCommit(clone, hash, `${parent}/commit`)
  const main = measures === "puts" ? "src/cli/main.ts" : "bench/actors/program.ts"
  const programs = yield* inTurn(
    0,
    (side) => install(`${parent}/${side}`, main, `${parent}/${side}-cache`).pipe(orDoesNotStart(side)),
  )
  yield* progress("starting both for the first time")
  const ports = yield* SideCluster.portsOfSides
  yield* together((side) => tryOut(programs[side], ports[side]).pipe(orDoesNotStart(side)))
  const compare = <F, E, R>(
    subject: Subject<F>,
    measure: (sides: typeof programs, round: number) => Effect.Effect<Sides<F>, E, R>,
    minutes?: number,
  ) =>
    Effect.map(
      repeatRounds(beganMs, (round) => measure(programs, round), minutes),
      (rounds) => ({ sections: [sectionOf(hash, subject, rounds)] }),
    )

  return {
    name: "against",
    title: "Against a commit",
    description: `The working tree beside ${revision.startsWith(hash) ? hash : `${revision} (${hash})`}`,
    run: measures === "puts"
      ? Effect.provide(compare(ofPuts, measureRound), platform)
      : Effect.provide(compare(ofActors, measureActors, minutesOfActors), platform),
  }
})
