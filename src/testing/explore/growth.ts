/**
 * Says what has grown in a model that was too large.
 *
 * @module
 */
import type { Schema } from "effect"
import * as Address from "../../model/Address.ts"
import { toJson } from "../../trace/json.ts"
import { words } from "../../trace/words.ts"
import type { Growth } from "./Report.ts"
import type { Tables } from "./Tables.ts"

const brief = (text: string): string => text.length > 60 ? `${text.slice(0, 60)}…` : text

const variety = (part: string, all: ReadonlyArray<Schema.Json>): Growth => {
  const distinct = new Map(all.map((json) => [JSON.stringify(json), json]))
  return { part, values: distinct.size, latest: brief(words(Array.from(distinct.values()).at(-1) ?? null)) }
}

function* fields<H>({ parts }: Tables<H>): Generator<Growth> {
  for (const [{ role, self }, locals] of Map.groupBy(parts.locals, ({ slot }) => slot)) {
    for (const field of Object.keys(role.fields)) {
      const values = locals.map(({ json }): Schema.Json => Reflect.get(Object(json), field) ?? null)
      yield variety(`the field ${field} of ${Address.format(self)}`, values)
    }
  }
}

function* network<H>({ parts, sites }: Tables<H>): Generator<Growth> {
  for (const [tag, letters] of Map.groupBy(parts.letters, ({ envelope }) => envelope.message._tag)) {
    yield variety(`the message ${tag}`, letters.map(({ json }) => json))
  }
  for (const [slot, own] of Map.groupBy(sites.locals.keys(), (site) => parts.locals[sites.locals[site] ?? 0]?.slot)) {
    if (slot === undefined) continue
    const byTag = Map.groupBy(sites.letters(own.at(-1) ?? 0), (letter) => parts.letters[letter]?.envelope.message._tag)
    yield {
      part: `the messages on their way to ${Address.format(slot.self)}`,
      values: new Set(own.map((site) => sites.inboxes[site])).size,
      latest: brief(Array.from(byTag, ([tag, { length }]) => `${length} × ${tag}`).join(", ") || "none"),
    }
  }
}

/** The parts of the states with the most distinct values, largest first. */
export const growth = <H>(tables: Tables<H>): ReadonlyArray<Growth> => {
  const { values } = tables.histories
  const history = { part: "the history", values: values.length, latest: brief(words(toJson(values.at(-1)))) }
  const largest = (all: Iterable<Growth>, count: number) =>
    Array.from(all).filter(({ values }) => values > 1).sort((a, b) => b.values - a.values).slice(0, count)
  // A counter that runs away fills the network with far more combinations than it has values.
  return largest([...largest(fields(tables), 2), ...largest(network(tables), 2), history], 3)
}
