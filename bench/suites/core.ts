/**
 * The cost of each part alone, so that a regression shows.
 *
 * @module
 */
import { Effect } from "effect"
import { checkingSection } from "../core/checkingSection.ts"
import { choicesSection } from "../core/choicesSection.ts"
import { edgeSection } from "../core/edgeSection.ts"
import { explorerSection } from "../core/explorerSection.ts"
import { hopSection } from "../core/hopSection.ts"
import { logSection } from "../core/logSection.ts"
import { replicaSection } from "../core/replicaSection.ts"
import { stateSection } from "../core/stateSection.ts"
import { simulationSection } from "../core/simulationSection.ts"
import { stepSection } from "../core/stepSection.ts"
import { watchesSection } from "../core/watchesSection.ts"
import type { Suite } from "../harness/Suite.ts"

/** Measures and shows the sections in this order. */
export const core: Suite = {
  name: "core",
  title: "Core",
  description: "Cost of each part alone, from a role's step to the simulation",
  run: Effect.map(
    Effect.all([
      stepSection,
      hopSection,
      edgeSection,
      choicesSection,
      logSection,
      replicaSection,
      stateSection,
      watchesSection,
      explorerSection,
      checkingSection,
      simulationSection,
    ]),
    (sections) => ({ sections }),
  ),
}
