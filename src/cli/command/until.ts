/**
 * The flags that choose a moment in a directory of `synod backup --follow`.
 *
 * @module
 */
import { Effect } from "effect"
import { type CliError, type Command, Flag } from "effect/cli"
import { parseTime, times, type Until } from "../backup/Until.ts"
import { flagError } from "./ending.ts"
import { integer, orUndefined, text } from "./flags.ts"

export const until = {
  time: text(
    "until",
    "TIME",
    "From a directory of synod backup --follow, take the writes before this time, such as 2031-05-04T14:30:00Z",
  ).pipe(Flag.filterMap(parseTime, () => times), orUndefined),
  slot: integer("until-slot", "SLOT", "From such a directory, take the slots below this one").pipe(
    Flag.filter((slot) => slot >= 0, () => "a whole number from 0 on"),
    orUndefined,
  ),
}

/** The moment that these flags name, if any. `hasSource` says whether `--from` was given. */
export const untilOf = (
  { slot, time }: Command.Command.Config.Infer<typeof until>,
  hasSource = true,
): Effect.Effect<Until | undefined, CliError.UserError> => {
  if (time !== undefined && slot !== undefined) return flagError("Give either --until or --until-slot")
  const moment = time !== undefined ? { timeMs: time } : slot !== undefined ? { slot } : undefined
  return moment === undefined || hasSource
    ? Effect.succeed(moment)
    : flagError("--until and --until-slot need --from, with a directory of synod backup --follow")
}
