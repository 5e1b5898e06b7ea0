/** Uses the stepper as its page does, without a browser. */
import { Effect } from "effect"
import type { PageState, Position } from "../../../src/testing/stepper/api.ts"
import * as Stepper from "../../../src/testing/stepper/Stepper.ts"

/** Posts a position, and returns the answer. */
export const ask = (url: string, path: "look" | "search", position: Position): Effect.Effect<PageState> =>
  Effect.promise(async () => {
    const response = await fetch(`${url}${path}`, { method: "POST", body: JSON.stringify(position) })
    if (!response.ok) throw new Error(await response.text())
    return await response.json()
  })

/** The rows of a menu, each with its words. */
export const rowsIn = ({ menu }: Pick<PageState, "menu">) =>
  menu.flatMap(({ groups }) => groups).flatMap(({ detail, rows, title }) =>
    rows.map((row) => ({ ...row, words: [title, detail, row.label].filter((part) => part !== "").join(" ") }))
  )

/** The buttons of a menu, by their words, as in `Deliver Ping from s: n 1 to r`. */
export const offersIn = (pageState: Pick<PageState, "menu">) =>
  new Map(rowsIn(pageState).flatMap(({ offers, words }) => offers.map((offer) => [`${offer.verb} ${words}`, offer])))

/** Serves a model, and opens it at its start. */
export const reading = Effect.fnUntraced(function* (model: Stepper.AnyModel, options: Stepper.Options = {}) {
  const url = yield* Stepper.listen([model], { port: 0, ...options })
  const reader = {
    url,
    pageState: yield* ask(url, "look", { model: model.name, steps: [], at: 0 }),
    buttons: () => [...offersIn(reader.pageState).keys()],
    notes: () => rowsIn(reader.pageState).map(({ note, words }) => `${words}: ${note}`),
    verdicts: () => reader.pageState.verdicts.map(({ standing, text }) => `${standing}: ${text}`),
    go: (path: "look" | "search", position: Partial<Position> = {}): Effect.Effect<PageState> =>
      Effect.map(
        ask(url, path, { ...reader.pageState.position, ...position }),
        (pageState) => reader.pageState = pageState,
      ),
    press: (...buttons: ReadonlyArray<string>): Effect.Effect<unknown> =>
      Effect.forEach(buttons, (words) => {
        const offer = offersIn(reader.pageState).get(words)
        if (offer === undefined) return Effect.die(`no "${words}" among ${reader.buttons().join("; ")}`)
        return reader.go("look", {
          at: offer.at,
          steps: [...reader.pageState.position.steps.slice(0, offer.at), offer.key],
        })
      }),
  }
  return reader
})
