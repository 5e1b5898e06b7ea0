/**
 * Refuses the arguments that a page without types may get wrong. The project's `checkOptions` needs Effect.
 *
 * @module
 */

/** Returns its argument, if that is a procedure. */
export const procedureOf = <P>(hook: string, procedure: P): P => {
  if (typeof procedure === "function" && "try" in procedure) return procedure
  throw new TypeError(
    `${hook} needs a procedure of the client, such as synod.Room(key).Post; pass it without calling it`,
  )
}

export const checkOptions = (options: object): void => {
  const unknown = Object.keys(options).find((name) => name !== "optimistic")
  if (unknown !== undefined) throw new TypeError(`useCall has no option "${unknown}"; its only option is "optimistic"`)
  if ("optimistic" in options && options.optimistic !== undefined && typeof options.optimistic !== "function") {
    throw new TypeError('the option "optimistic" of useCall must be a function, such as (payload, update) => …')
  }
}
