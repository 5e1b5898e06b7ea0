/**
 * Counts the situations that only a state machine can see, and reports the defects of services.
 *
 * @module
 */
import type { Rows } from "../../../model/table/Rows.ts"
import type { Link, Part } from "../../../replicated/machine/chain/Chain.ts"
import type { LeaderEvaluator, Policy } from "../../../replicated/machine/LeaderEvaluator.ts"
import type { StateMachine } from "../../../replicated/machine/StateMachine.ts"
import { isFields, isRows } from "../../../replicated/machine/stored/Stored.ts"
import { depot } from "../../deploys/Depot.ts"
import { defectInWords } from "../services/audit/Journal.ts"
import type { Stage } from "../Subject.ts"

/** The situations that machines should meet. */
export const machineSituations = [
  "a write set that did not count",
  "a write set in several parts",
  "a write set that broke off between its parts",
  "a hold for a slow batch",
  "a migration",
  "a migration in several slices",
  "a migration that was resumed",
  "an index that was rebuilt in several slices",
  "a leader that was too old for the data",
  "a leader with a migration that had not begun",
] as const

const rowsOf = ({ records }: StateMachine): Rows | undefined => {
  const stored = records.get(depot(0).name)?.data.stored
  const rows = stored !== undefined && isFields(stored) ? stored.items : undefined
  return rows !== undefined && isRows(rows, "Table") ? rows : undefined
}

const generationIn = ({ records }: StateMachine): number => records.get(depot(0).name)?.data.migrations.length ?? 0

/** The same machine, which tells `onMigrated` how many migrations the data has had, and whether it is the first data. */
export const counting = (
  Base: typeof StateMachine,
  { situations, violated }: Stage,
  onMigrated: (generation: number, isFirst: boolean) => void,
): typeof StateMachine => {
  const counted = new Set<string>()
  /** Every node meets each write set, and again after a restart. */
  const reached = (situation: typeof machineSituations[number], id: string) => {
    if (!counted.has(situation + id)) situations.reached(situation)
    counted.add(situation + id)
  }
  return class extends Base {
    constructor(...[services, , ...rest]: ConstructorParameters<typeof Base>) {
      super(services, (where, defect) => violated(defectInWords(where, defect), "defect"), ...rest)
    }

    override link(part: Part): Link {
      const [{ partial }, link] = [this.chain, super.link(part)]
      if (link._tag === "Skipped") reached("a write set that did not count", part.id)
      else if (partial && partial.id !== part.id) reached("a write set that broke off between its parts", partial.id)
      else if (link._tag === "Complete" && part.count > 1) reached("a write set in several parts", part.id)
      return link
    }

    override fork(policy: Policy): LeaderEvaluator {
      const [{ last }, rows] = [this.chain, rowsOf(this)]
      const ahead = Number(this.services.get(depot(0).name)?.service.migrations.names.length) - generationIn(this)
      if (ahead < 0) reached("a leader that was too old for the data", last)
      else if (ahead > 0) reached("a leader with a migration that had not begun", last)
      else if (rows !== undefined && rows.outdated > 0) reached("a migration that was resumed", last)
      return super.fork(policy)
    }

    override install(...[writeSet, own]: Parameters<StateMachine["install"]>): void {
      const [{ last }, before, generation] = [this.chain, rowsOf(this), generationIn(this)]
      super.install(writeSet, own)
      if (writeSet.holdMs !== undefined) reached("a hold for a slow batch", last)
      if (generationIn(this) > generation) onMigrated(generationIn(this), before === undefined)
      const after = rowsOf(this)
      if (before === undefined || after === undefined) return
      if (generationIn(this) > generation) reached("a migration", last)
      if (after.size <= 512) return
      if (before.outdated > 0 && after.outdated === 0) reached("a migration in several slices", last)
      if (!("shelf" in before.header.built) && "shelf" in after.header.built) {
        reached("an index that was rebuilt in several slices", last)
      }
    }
  }
}
