/** Uses the stepper as its page does, without a browser. */
import { Effect } from "effect"
import type { Position, Sight } from "../../../src/testing/stepper/api.ts"
import * as Stepper from "../../../src/testing/stepper/Stepper.ts"

/** Posts a position, and returns the answer. */
export const ask = (url: string, path: "look" | "search", position: Position): Effect.Effect<Sight> =>
  Effect.promise(async () => {
    const response = await fetch(`${url}${path}`, { method: "POST", body: JSON.stringify(position) })
    if (!response.ok) throw new Error(await response.text())
    return await response.json()
  })

/** The rows of a menu, each with its words. */
export const rowsIn = ({ menu }: Pick<Sight, "menu">) =>
  menu.flatMap(({ groups }) => groups).flatMap(({ detail, rows, title }) =>
    rows.map((row) => ({ ...row, words: [title, detail, row.label].filter((part) => part !== "").join(" ") }))
  )

/** The buttons of a menu, by their words, as in `Deliver Ping from s: n 1 to r`. */
export const offersIn = (sight: Pick<Sight, "menu">) =>
  new Map(rowsIn(sight).flatMap(({ offers, words }) => offers.map((offer) => [`${offer.verb} ${words}`, offer])))

/** Serves a model, and opens it at its start. */
export const reading = Effect.fnUntraced(function* (model: Stepper.AnyModel, options: Stepper.Options = {}) {
  const url = yield* Stepper.listen([model], { port: 0, ...options })
  const reader = {
    url,
    sight: yield* ask(url, "look", { model: model.name, steps: [], at: 0 }),
    buttons: () => [...offersIn(reader.sight).keys()],
    notes: () => rowsIn(reader.sight).map(({ note, words }) => `${words}: ${note}`),
    verdicts: () => reader.sight.verdicts.map(({ standing, text }) => `${standing}: ${text}`),
    go: (path: "look" | "search", position: Partial<Position> = {}): Effect.Effect<Sight> =>
      Effect.map(ask(url, path, { ...reader.sight.position, ...position }), (sight) => reader.sight = sight),
    press: (...buttons: ReadonlyArray<string>): Effect.Effect<unknown> =>
      Effect.forEach(buttons, (words) => {
        const offer = offersIn(reader.sight).get(words)
        if (offer === undefined) return Effect.die(`no "${words}" among ${reader.buttons().join("; ")}`)
        return reader.go("look", {
          at: offer.at,
          steps: [...reader.sight.position.steps.slice(0, offer.at), offer.key],
        })
      }),
  }
  return reader
})
