/**
 * What the page asks the server, and what it answers. The server keeps nothing between requests: each names all steps.
 *
 * @module
 */
import { Schema } from "effect"
import type { Trace } from "../../trace/Trace.ts"
import { maxSteps } from "./limits.ts"

/** A place in a walk. A link holds the same. */
export const Position = Schema.Struct({
  /** The model's name. */
  model: Schema.String,
  /** The keys of the start and of the steps after it. With none, the model starts in its first way. */
  steps: Schema.Array(Schema.String).check(Schema.isMaxLength(maxSteps, { expected: `at most ${maxSteps} steps` })),
  /** The step that the reader looks at. The start is 0. */
  at: Schema.Natural,
})
export type Position = typeof Position.Type

/** A button that takes a step. */
export interface Offer {
  readonly verb: string
  readonly key: string
  /** The number that the step gets. */
  readonly at: number
  /** What the step does. */
  readonly effects: string
  /** False if it leads beyond the model's constraint. */
  readonly isAllowed: boolean
}

/** The steps that concern one receiver or one node. */
export interface Row {
  readonly label: string
  /** What its first step does, or why it has none. */
  readonly note: string
  readonly offers: ReadonlyArray<Offer>
}

/** The rows of one message, timer or action. */
export interface RowGroup {
  readonly title: string
  readonly detail: string
  /** The group as data, if it is a single message. That is new if the last step has sent it. */
  readonly sent?: { readonly from: string; readonly message: Schema.Json; readonly isNew: boolean }
  readonly rows: ReadonlyArray<Row>
}

/** The steps of one kind. */
export interface Section {
  readonly title: string
  /** Whether the section is closed until the reader opens it. */
  readonly isFolded: boolean
  readonly groups: ReadonlyArray<RowGroup>
}

/** How a property stands at a step. */
export interface Verdict {
  readonly property: string
  readonly kind: "always" | "sometimes" | "eventually"
  readonly standing: "holds" | "open" | "violated"
  readonly text: string
}

/** Everything that the page shows of a position. */
export interface PageState {
  /** The position that was asked for, as far as the model allows it. */
  readonly position: Position
  /** What the reader should know: what is wrong with the link, or what a search has found. */
  readonly notice?: { readonly isAlarm: boolean; readonly text: string }
  readonly models: ReadonlyArray<string>
  /** What the model allows, in a few sentences. */
  readonly world: string
  readonly trace: Trace
  readonly verdicts: ReadonlyArray<Verdict>
  readonly menu: ReadonlyArray<Section>
}
