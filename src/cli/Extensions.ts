/**
 * What a program adds to the command line by the options of `main`.
 *
 * @module
 */
import { Context, Struct } from "effect"
import type { StandIn } from "../actors/jobs/StandIn.ts"
import type { AnyProtocol } from "../protocols/Protocol.ts"
import type { Invariant } from "../replicated/Invariant.ts"
import type { Application } from "../serve/Application.ts"
import type { Services } from "../serve/services.ts"
import type { Subject } from "../testing/campaign/Subject.ts"
import type { Scenarios } from "../testing/stories/Program.ts"

/** A program's own services, protocols, background work and routes, and its invariants and subjects for `simulate`. */
export interface Extensions extends Application {
  readonly services: Services
  readonly protocols?: ReadonlyArray<AnyProtocol>
  readonly invariants?: ReadonlyArray<Invariant> | undefined
  readonly standIns?: ReadonlyArray<StandIn> | undefined
  readonly scenarios?: Scenarios | undefined
  readonly subjects: ReadonlyArray<Subject>
  /** All options of `main`, including those that it does not know. */
  readonly options?: object
}

/** The extensions of this program. Default: none. */
export const Extensions: Context.Reference<Extensions> = Context.Reference("@synod/synod/cli/Extensions", {
  defaultValue: (): Extensions => ({ services: [], subjects: [] }),
})

/** The parts that a node takes as they are. */
export const deployedOf = (program: Extensions): Pick<Extensions, "services" | keyof Application> =>
  Struct.pick(program, ["services", "singletons", "routes", "openRoutes"])
