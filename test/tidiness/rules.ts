import { addresses } from "./addresses.ts"
import { arrows } from "./arrows.ts"
import { benchCircles, circles } from "./circles.ts"
import { core } from "./core.ts"
import { openings, standalone } from "./docstrings.ts"
import { entries } from "./entries.ts"
import { groups } from "./groups.ts"
import { assertion, noEvasion } from "./honesty.ts"
import { pins, versions } from "./pins.ts"
import { purity } from "./purity.ts"
import type { Rule } from "./rule.ts"
import { size } from "./size.ts"
import { strictness } from "./strictness.ts"
import { variants } from "./variants.ts"

/** Rules that nobody has to remember, because a test checks them. */
export const rules: ReadonlyArray<Rule> = [
  arrows,
  circles,
  benchCircles,
  purity,
  strictness,
  size,
  noEvasion,
  assertion,
  addresses,
  entries,
  openings,
  standalone,
  variants,
  groups,
  core,
  pins,
  versions,
]
