/**
 * Finds a log in which another member leads from the start than its claims say. Its worlds would give every node the
 * wrong part.
 *
 * @module
 */
import { Effect } from "effect"
import { InvalidModel } from "../../explore/InvalidModel.ts"
import * as Layout from "../../explore/Layout.ts"
import type { Model } from "../../explore/Model.ts"
import { Judge } from "../../explore/Judge.ts"
import type { View } from "../../explore/Property.ts"
import { Walker } from "../../explore/Walker.ts"
import type { Cast } from "./Cast.ts"
import { type Annals, annals } from "./logProperties.ts"

/** The members that lead in every way in which the world can start. */
const leadersAtStart = (walker: Walker<Annals>, members: ReadonlyArray<string>): ReadonlyArray<string> => {
  const { steps } = walker.starts()
  return members.filter((node) => {
    const leads = ({ history }: View<Annals>) => Object.values(history.leaders).flat().includes(node)
    const judge = new Judge(walker.tables, `whether ${node} leads`, leads)
    return steps.length > 0 && steps.every(({ row }) => judge.holds(row))
  })
}

/** What is wrong with the claim `firstLeader`, and its cure. A model that is invalid is left for its search to report. */
export const misfitOf = (world: Model, { claims, first, members }: Cast): Effect.Effect<string | undefined> =>
  Effect.gen(function* () {
    if (claims.firstLeader === "nobody") return undefined
    const model: Model<Annals> = { ...world, history: annals }
    const leaders = leadersAtStart(new Walker(model, yield* Layout.make(model)), members)
    const rival = leaders.find((node) => node !== first)
    if (rival === undefined) return undefined
    return leaders.length > 1
      ? `${leaders.join(" and ")} lead from the start: let only one member lead, or claim firstLeader: "nobody"`
      : `${rival} leads from the start, and not ${first}: claim firstLeader: ${members.indexOf(rival)}`
  }).pipe(
    Effect.catchTag("InvalidModel", () => Effect.undefined),
    Effect.catchDefect((defect) => defect instanceof InvalidModel ? Effect.undefined : Effect.die(defect)),
  )
