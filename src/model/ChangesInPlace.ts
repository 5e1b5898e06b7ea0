import { Context } from "effect"

/**
 * What happens when a handler mutates its state instead of returning a new one. With `"copied"` (the default), the
 * handler runs again on a copy, and a warning names it. With `"refused"`, as in a simulation, it is a defect.
 */
export const ChangesInPlace: Context.Reference<"copied" | "refused"> = Context.Reference(
  "@synod/synod/model/ChangesInPlace",
  { defaultValue: (): "copied" | "refused" => "copied" },
)
