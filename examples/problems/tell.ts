/**
 * Prints the explorer's findings: the verdict, and the shortest run that violates a property. Or serves the models, to
 * step through them in a browser.
 *
 * @module
 */
import process from "node:process"
import { parseArgs } from "node:util"
import { Console, Effect, Schema } from "effect"
import {
  type Counterexample,
  draw,
  Explore,
  formatValue,
  type InvalidModel,
  type Model,
  offerPicture,
  Stepper,
  Transcript,
} from "@synod/synod/testing"

/** Prints some lines and an empty one. */
export const say = (...lines: ReadonlyArray<string>): Effect.Effect<void> => Console.log(`${lines.join("\n")}\n`)

const Stimulus = Schema.Union([
  Schema.TaggedStruct("Message", { message: Schema.Json }),
  Schema.TaggedStruct("Timer", { name: Schema.String }),
  Schema.TaggedStruct("Action", { name: Schema.String }),
])
const isStimulus = Schema.is(Stimulus)

type Happening = Counterexample["transitions"][number]["happenings"][number]

/** The node of `Role@node`. A client has none. */
const nodeOf = (address: string): string => {
  const node = address.slice(address.lastIndexOf("@") + 1)
  return node === "environment" ? "its client" : node
}

const happeningInBrief = (happening: Happening): string => {
  switch (happening._tag) {
    case "Handled":
    case "Torn": {
      const { from, node, stimulus } = happening
      if (!isStimulus(stimulus)) return `${node} starts`
      const cut = happening._tag === "Torn" ? ", and crashes meanwhile" : ""
      if (stimulus._tag === "Message") return `${node} gets ${formatValue(stimulus.message)} from ${nodeOf(from)}${cut}`
      return stimulus._tag === "Timer" ? `${node}: ${stimulus.name} fires${cut}` : `${node} does ${stimulus.name}${cut}`
    }
    case "Lost":
      return `${formatValue(happening.message)} from ${nodeOf(happening.from)} to ${nodeOf(happening.to)} is lost`
    case "Restarted":
      return `${happening.node} crashes and starts again`
    case "Stopped":
      return `${happening.node} crashes and stays down`
  }
}

/** The run, one line per step. */
export const inBrief = ({ transitions }: Counterexample): string =>
  transitions.map(({ happenings }, step) =>
    `${String(step + 1).padStart(4)}  ${happenings.map(happeningInBrief).join("; ")}`
  ).join("\n")

/** Prints a run, and offers to draw it as a page. */
export const show = (run: Counterexample, format = Transcript.format): Effect.Effect<void> =>
  Effect.suspend(() => say(format(run), ...offerPicture([draw(run)], process.argv.slice(2))))

/** Explores every behaviour of the model and prints the result, which is the same each time. */
export const explore = <H>(model: Model.Model<H>, format = Transcript.format): Effect.Effect<void, InvalidModel> =>
  Effect.flatMap(Explore.check(model), ({ counterexamples, fullStates, unreached, verdict }) => {
    const [counterexample] = counterexamples
    if (counterexample !== undefined) return show(counterexample, format)
    const proved = verdict === "holds"
      ? "every property holds in every behaviour"
      : `${verdict}: ${unreached.join(", ")}`
    const properties = model.properties.map(({ _tag, name }) => `  ${_tag.toLowerCase()}: ${name}`)
    return say(`${model.name}: ${proved}, ${fullStates.toLocaleString("en")} states explored to the end`, ...properties)
  })

/** Tells the story. With `--serve`, and perhaps `--port PORT`, it lets the reader step through the models instead. */
export const main = <E>(
  models: ReadonlyArray<Stepper.AnyModel>,
  story: Effect.Effect<unknown, E>,
): Promise<unknown> => {
  const options = { serve: { type: "boolean" }, port: { type: "string" }, pictures: { type: "string" } } as const
  const { port, serve } = parseArgs({ options }).values
  if (serve !== true) return Effect.runPromise(story)
  return Stepper.serve(models, port === undefined ? {} : { port: Number(port) }).pipe(
    Effect.catch(({ message }) => Effect.map(Console.error(message), () => process.exitCode = 1)),
    Effect.runPromise,
  )
}
