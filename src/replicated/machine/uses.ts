/**
 * Which services call which.
 *
 * @module
 */
import type { Compiled } from "./Procedure.ts"

const quoted = (names: ReadonlyArray<string>): string => names.map((name) => `"${name}"`).join(" uses ")

/**
 * The names of all services that the handlers of a service can reach, each before those that it uses. Throws if one of
 * them is missing, lacks a procedure, or leads back to its caller.
 * In a cycle, the waiting handler would return its own state and overwrite what the inner call changed.
 */
export const reachOf = (root: Compiled, services: ReadonlyArray<Compiled>): ReadonlyArray<string> => {
  const finished = new Set<string>()
  const visit = ({ name: caller, uses }: Compiled, path: ReadonlyArray<string>): void => {
    for (const [name, procedures] of uses) {
      const refuse = (problem: string) => new Error(`service "${caller}" uses "${name}", ${problem}`)
      if (path.includes(name)) {
        const cycle = quoted([...path.slice(path.indexOf(name)), name])
        throw new Error(`services may not call in a cycle, but ${cycle}; move the shared work into a function`)
      }
      const callee = services.find((service) => service.name === name)
      if (callee === undefined) throw refuse(`which this node lacks; add it to the node's services`)
      const missing = procedures.find((procedure) => !callee.procedures.has(procedure))
      if (missing !== undefined) {
        throw refuse(`whose version on this node has no procedure "${missing}"; give the node a version that has it`)
      }
      if (!finished.has(name)) visit(callee, [...path, name])
      finished.add(name)
    }
  }
  visit(root, [root.name])
  return [...finished].reverse()
}
